/**
 * Checks, without joining, whether the configuration would allow a join: whether `--join` leads to another member, and
 * whether each voter would accept this member's cluster name and token.
 *
 * The token itself is sent to the voters, as in a join. Comparing fingerprints in the doctor's reports would be unsafe,
 * because a fingerprint could be cracked offline.
 */

import { fieldsOf } from "../../lib/json-schema.ts";
import { within } from "../../lib/wait.ts";
import { type Member, recordAction, type Service } from "../../member/index.ts";
import type { PeerClient, PeerRequest, PeerResponse } from "../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import {
  clusterNameOf,
  type JoinConfig,
  type JoiningOptions,
  json,
  jsonResponse,
  PeerAuth,
  surveyPeers,
} from "../joining/index.ts";

const checkPath = "/raft/join-check";
const responseMsMax = 2_000;

/** Finds what would stop this member from joining again, and serves the same check to its peers. It changes nothing. */
export class RejoinCheck implements Service {
  readonly #member: Member;
  readonly #client: PeerClient;
  readonly #join: JoinConfig | undefined;
  readonly #auth: PeerAuth | undefined;

  constructor(member: Member, client: PeerClient) {
    const { join, peerAuth }: Partial<JoiningOptions> = member.options;
    this.#member = member;
    this.#client = client;
    this.#join = join;
    this.#auth = peerAuth && new PeerAuth(member.ports.disk, peerAuth);
  }

  /**
   * Resolves with the reasons why this member could not rejoin. The list is empty without `--join`, or if there is no
   * other voter.
   */
  async obstacles(): Promise<string[]> {
    const { membership, memberId } = this.#member;
    const others = membership.voters.filter(({ id }) => id !== memberId);
    if (this.#join === undefined || this.#auth === undefined || others.length === 0) return [];

    const found = await Promise.all([
      this.#checkList(this.#join, others),
      this.#checkName(others),
      this.#checkToken(this.#auth, others),
    ]);
    return [...new Set(found.flat())];
  }

  servePeer({ method, path, body }: PeerRequest): Promise<PeerResponse> | undefined {
    if (method !== "POST" || path !== checkPath || this.#auth === undefined) return undefined;
    return this.#respond(this.#auth, fieldsOf(body)["token"]);
  }

  async #respond(auth: PeerAuth, token: unknown): Promise<PeerResponse> {
    const refusal = await auth.refusal(this.#member, token);

    // Record a wrong token in the audit log, as a real join does, so that attempts to guess the token are noticed.
    if (refusal !== undefined && token !== "") {
      const reason = "a peer presented a join token for a check";
      recordAction(this.#member, { action: "check-join", reason, error: new Error(refusal) });
    }
    return jsonResponse(200, { refusal });
  }

  async #checkList({ urls, replicas }: JoinConfig, others: readonly ReadonlyMember[]): Promise<string[]> {
    const { clusterId, memberId, membership, ports } = this.#member;
    // Skip the check for a StatefulSet pod, because it recomputes its `--join` list at each start.
    if (replicas !== undefined) return [];

    const unknown = urls.filter((url) => !membership.members.some(({ peerUrls }) => peerUrls.includes(url)));
    const surveys = unknown.map((url) => within(ports.clock, responseMsMax, surveyPeers(this.#client, [url])));
    const responses = (await Promise.all(surveys)).flatMap((survey) => survey ?? []);
    const members = responses.filter(({ status }) => status?.state === "member");

    const foreign = members.find(({ status }) => status?.clusterId !== formatId(clusterId));
    if (foreign !== undefined) return [`--join leads to another cluster at ${foreign.url}; remove that URL`];

    const isListed = others.some(({ peerUrls }) => peerUrls.some((url) => urls.includes(url)));
    if (isListed || members.some(({ status }) => status?.self?.id !== formatId(memberId))) return [];

    const all = membership.voters.flatMap(({ peerUrls }) => peerUrls.slice(0, 1)).sort();
    return [`--join leads to no other member; restart with --join ${all.join(",")}`];
  }

  async #checkName(others: readonly ReadonlyMember[]): Promise<string[]> {
    const { options, ports } = this.#member;
    const own = clusterNameOf(options);
    if (own === "") return [];

    const urls = others.flatMap(({ peerUrls }) => peerUrls.slice(0, 1));
    const responses = await Promise.all(
      urls.map(async (url) => {
        const survey = surveyPeers(this.#client, [url], { isDirect: true });
        return (await within(ports.clock, responseMsMax, survey))?.[0];
      }),
    );

    // If the voters disagree, the cluster has no name.
    const [name, ...more] = new Set(responses.flatMap((response) => response?.status?.clusterName || []));
    if (name === undefined || name === own || more.length > 0) return [];
    return [`the cluster's name is ${name}, but --initial-cluster-token is ${own}`];
  }

  /**
   * Checks this member's join token with the voters, and returns their refusals. All connected voters are asked,
   * because any may be the leader at the time of a join.
   */
  async #checkToken(auth: PeerAuth, others: readonly ReadonlyMember[]): Promise<string[]> {
    const { cluster, network, ports } = this.#member;
    const token = await auth.token().catch((error: Error) => error);
    if (token instanceof Error) return [token.message];

    // Ask only connected members: any process may listen at the address of a member that is down, and it must not get
    // the token.
    const connected = others.filter(({ id }) => cluster.connectionOf(id).isConnected);
    const request = { method: "POST", path: checkPath, body: json({ token }) } as const;
    const responses = await Promise.all(
      connected.map(({ id }) =>
        within(ports.clock, responseMsMax, network.request!(id, request)).catch(() => undefined),
      ),
    );

    const refusals = responses.map((response) => response?.status === 200 && fieldsOf(response.body)["refusal"]);
    return refusals.filter((refusal) => typeof refusal === "string");
  }
}
