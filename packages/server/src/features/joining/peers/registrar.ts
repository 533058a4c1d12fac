/**
 * The leader's side of a join: adds the new member as a learner. If the new member replaces one that is no longer
 * running, that member is removed first.
 *
 * Neither step can lose the quorum. A learner does not vote, and a member is removed only after a quorum without it has
 * confirmed this leader. Requests run one at a time, each on the committed member list.
 */

import * as v from "valibot";
import { assert, required } from "../../../lib/assert.ts";
import { fieldsOf, maybe, text } from "../../../lib/json-schema.ts";
import { confirmLeadership, type Member, recordAction } from "../../../member/index.ts";
import type { PeerClient, PeerResponse } from "../../../ports/index.ts";
import { formatId, type ReadonlyMember } from "../../../state/membership/index.ts";
import { checkGapMsMax, goneAfterMs } from "../joining-timing.ts";
import { agreedClusterName } from "./cluster-name.ts";
import type { PeerAuth } from "./peer-auth.ts";
import {
  joinStatuses,
  jsonResponse,
  memberOf,
  type Participant,
  type Placement,
  participantOf,
  participantSchema,
  type StatusResponse,
} from "./protocol.ts";
import { surveyPeers } from "./survey.ts";

const requestSchema = v.object({ self: maybe(participantSchema), clusterName: text, token: maybe(v.string()) });

const failure = (status: number, error: string) => jsonResponse(status, { error });
const retry = (reason: string) => failure(joinStatuses.retry, reason);
const requestOf = ({ name, peerUrls }: Participant) => `${name} at ${peerUrls.join(",")} was started with --join`;

interface RegistrarParts {
  readonly client: PeerClient;
  readonly auth: PeerAuth;
  /** The cluster name that this member recorded when it bootstrapped or joined. */
  readonly clusterName: string | undefined;
}

/** Handles the join requests that reach one member. */
export class Registrar {
  readonly #member: Member;
  readonly #parts: RegistrarParts;
  /**
   * Map from the ID of a removal candidate to the times of the first and last consecutive checks that found it
   * unreachable.
   */
  readonly #unreachable = new Map<bigint, { readonly sinceMs: number; readonly lastMs: number }>();
  #isBusy = false;

  constructor(member: Member, parts: RegistrarParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Responds to a join request with a `Placement`, or with an error and one of `joinStatuses`. */
  async respond(body: Uint8Array): Promise<PeerResponse> {
    const member = this.#member;
    const { self: joiner, clusterName: wanted, token } = v.parse(requestSchema, fieldsOf(body));
    if (joiner === undefined || joiner.name === "")
      return failure(joinStatuses.malformed, "a join request needs an ID, a name and peer URLs");
    if (!(await confirmLeadership(member))) return retry("the leader has changed");
    const refusal = await this.#parts.auth.refusal(member, token);
    if (refusal !== undefined) {
      recordAction(member, { action: "add-learner", reason: requestOf(joiner), error: new Error(refusal) });
      return failure(joinStatuses.refused, refusal);
    }

    const clusterName = this.#parts.clusterName ?? (await agreedClusterName(member, this.#parts.client));
    if (wanted !== "" && clusterName !== "" && wanted !== clusterName) {
      const mismatch = `--join leads to the cluster "${clusterName}", but --initial-cluster-token is "${wanted}"`;
      return failure(joinStatuses.otherCluster, `${mismatch}: correct one of them`);
    }

    const problem = await this.#checkUrls(joiner);
    if (problem !== undefined) return retry(problem);
    const former = this.#formerSelf(joiner);
    const responses = former === undefined ? [] : await this.#ask(former.peerUrls);
    if (this.#isBusy) return retry("the leader is adding another member");
    this.#isBusy = true;
    try {
      if (!(await confirmLeadership(member)) || this.#formerSelf(joiner) !== former)
        return retry("the cluster has changed");
      return (former && (await this.#replace(former, joiner, responses))) ?? (await this.#add(joiner, clusterName));
    } finally {
      this.#isBusy = false;
    }
  }

  #ask(urls: readonly string[]): Promise<StatusResponse[]> {
    return surveyPeers(this.#parts.client, urls, { isDirect: true });
  }

  /**
   * Returns an error message unless the joiner is reachable at its peer URLs. An unreachable learner would block all
   * later joins.
   */
  async #checkUrls({ id, peerUrls }: Participant): Promise<string | undefined> {
    const advice = "check --initial-advertise-peer-urls";
    const responses = await this.#ask(peerUrls);
    const wrong = responses.find(({ status }) => status !== undefined && status.self?.id !== id);
    if (wrong !== undefined) return `from the leader, ${wrong.url} leads to another member: ${advice}`;
    if (responses.some(({ status }) => status !== undefined)) return undefined;

    const { url, error } = required(responses[0], "a participant has a peer URL");
    return `the leader cannot reach ${url} (${error}): ${advice}`;
  }

  /**
   * Returns the existing member that the joiner replaces: one with the joiner's name or one of its peer URLs. Returns
   * undefined if the joiner's own ID is already registered or removed.
   */
  #formerSelf(joiner: Participant): ReadonlyMember | undefined {
    const { membership } = this.#member;
    const { id } = memberOf(joiner);
    if (membership.member(id) !== undefined || membership.isRemoved(id)) return undefined;
    const atUrl = membership.members.find(({ peerUrls }) => peerUrls.some((url) => joiner.peerUrls.includes(url)));
    if (atUrl?.name === joiner.name) return atUrl;

    // Match by name first: if two empty members have swapped addresses, each then frees the URL that the other needs.
    return membership.members.find(({ name }) => name === joiner.name) ?? atUrl;
  }

  /**
   * Removes the member that the joiner replaces, if that member is no longer running. Otherwise returns the error
   * response for the join request.
   */
  async #replace(
    former: ReadonlyMember,
    joiner: Participant,
    responses: readonly StatusResponse[],
  ): Promise<PeerResponse | undefined> {
    const { cluster, memberId } = this.#member;
    const id = formatId(former.id);
    // Addresses get reused, so a URL alone does not identify the member to replace.
    if (former.name !== joiner.name && former.name !== "")
      return retry(`member ${former.name} (${id}) has this peer URL: use its name to replace it, or remove it`);
    const isRunning = former.id === memberId || responses.some(({ status }) => status?.self?.id === id);
    const mayBeRunning =
      cluster.connectionOf(former.id).isConnected ||
      responses.some(({ status, hasResponded }) => hasResponded && status?.self === undefined);
    if (isRunning || mayBeRunning) this.#unreachable.delete(former.id);
    const where = `member ${id} at ${former.peerUrls.join(",")}`;
    if (isRunning)
      return failure(joinStatuses.duplicate, `${where} is running under the name ${joiner.name}: set another --name`);
    if (mayBeRunning) return retry(`${where} has the same name and may still be running`);
    const isSucceeded = responses.every(({ status }) => status?.self?.id === joiner.id);
    if (!isSucceeded && this.#unreachableMs(former.id) < goneAfterMs)
      return retry(`${where} has the same name; it is replaced once it was unreachable for ${goneAfterMs / 1_000} s`);
    assert(former.id !== memberId && id !== joiner.id, "a join removes neither the leader nor the joiner");
    const outcome = await cluster.changes.remove(former.id, { isAutomatic: true });
    if (outcome instanceof Error) return retry(`cannot remove ${where}: ${outcome.message}`);
    const evidence = isSucceeded ? "runs at its peer URLs" : `replaces it after ${goneAfterMs / 1_000} s unreachable`;
    const reason = `${joiner.id}, a new member with the name ${joiner.name}, ${evidence}`;
    recordAction(this.#member, { action: "replace", memberId: former.id, reason });
    return this.#formerSelf(joiner) && retry("another member has the same name or peer URL");
  }

  /**
   * Removes one learner that has been unreachable for `goneAfterMs`, to free its slot. If that learner runs with
   * `--join`, it rejoins when it comes back.
   */
  async #removeDeadLearner(learners: readonly ReadonlyMember[], joiner: Participant): Promise<void> {
    const { cluster } = this.#member;

    for (const { id } of learners) {
      if (cluster.connectionOf(id).isConnected) this.#unreachable.delete(id);
      else if (this.#unreachableMs(id) >= goneAfterMs) {
        const outcome = await cluster.changes.remove(id, { isAutomatic: true });
        const error = outcome instanceof Error ? outcome : undefined;
        const reason =
          `this learner has been unreachable for ${goneAfterMs / 1_000} s, ` + `and ${joiner.name} waits to join`;
        return recordAction(this.#member, { action: "remove", memberId: id, reason, error });
      }
    }
  }

  /**
   * Records that a member is unreachable at this moment, and returns for how many milliseconds it has been unreachable.
   */
  #unreachableMs(id: bigint): number {
    const nowMs = this.#member.ports.clock.nowMs();
    for (const [other, { lastMs }] of this.#unreachable)
      if (nowMs - lastMs > checkGapMsMax) this.#unreachable.delete(other);
    const sinceMs = this.#unreachable.get(id)?.sinceMs ?? nowMs;
    this.#unreachable.set(id, { sinceMs, lastMs: nowMs });
    return nowMs - sinceMs;
  }

  async #add(joiner: Participant, clusterName: string): Promise<PeerResponse> {
    assert(this.#isBusy, "joins change the membership one at a time");
    const { membership, cluster, clusterId, options } = this.#member;
    const learner = { ...memberOf(joiner), isLearner: true };
    const known = membership.member(learner.id);
    if (membership.isRemoved(learner.id) || (known?.clientUrls.length ?? 0) > 0)
      return failure(joinStatuses.idUsed, `ID ${joiner.id} has been used`);
    if (known === undefined) {
      const { learners } = membership;
      if (learners.length >= options.maxLearners) {
        await this.#removeDeadLearner(learners, joiner);
        const names = learners.map(({ id, name }) => name || formatId(id)).join(", ");
        return retry(`--max-learners is ${options.maxLearners}; waiting for the promotion or removal of: ${names}`);
      }
      const outcome = await cluster.changes.addLearner(learner);
      if (outcome instanceof Error) return retry(`cannot add a learner: ${outcome.message}`);
      recordAction(this.#member, { action: "add-learner", memberId: learner.id, reason: requestOf(joiner) });
    }
    const members = membership.members.map(participantOf);
    const placement: Placement = { clusterId: formatId(clusterId), clusterName, members, isBootstrap: false };
    return jsonResponse(joinStatuses.ok, placement);
  }
}
