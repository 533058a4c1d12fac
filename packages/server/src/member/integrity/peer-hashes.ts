/**
 * Requests and serves key-value hashes at a revision. It uses etcd's peer endpoint and JSON format, so that this
 * implementation and Go etcd can check each other. A missing or failed response is not evidence of corruption.
 */

import { decodeText, encodeText } from "@etcd-ts/proto";
import { parseObject } from "../../lib/parse-json.ts";
import { textLine } from "../../lib/text-line.ts";
import type { Logger, PeerNetwork, PeerResponse } from "../../ports/index.ts";
import { formatId, type Membership } from "../../state/membership/index.ts";
import { type Failure, type HashKv, isFailure, type MvccStore } from "../../state/mvcc/index.ts";

/** The peer endpoint that serves key-value hashes. */
export const hashKvPath = "/members/hashkv";

/** The hash of a member's keys. `currentRevision` is the member's latest revision when it responded. */
export type MemberHash = Pick<HashKv, "hash" | "compactRevision" | "currentRevision">;

/** One peer's hash, or the reason why the request failed. */
export interface PeerHash {
  readonly id: bigint;
  readonly urls: readonly string[];
  readonly found: MemberHash | undefined;
  readonly failure: PeerHashFailure | undefined;
}

/** The reasons why a hash request can fail. "unreachable" covers all unrecognized errors. */
export type PeerHashFailure = "compacted" | "futureRevision" | "otherCluster" | "unreachable";

/** Error messages of the hash endpoint, identical to those of Go etcd. */
const failureTexts = {
  compacted: "mvcc: required revision has been compacted",
  futureRevision: "mvcc: required revision is a future revision",
} as const;

/** Dependencies of `PeerHashes`: the membership, the peer network and a logger. */
export interface PeerHashesParts {
  readonly memberId: bigint;
  readonly membership: Pick<Membership, "members">;
  readonly network: Pick<PeerNetwork, "request">;
  readonly log: Logger;
}

/** Collects the hashes of the other members. */
export class PeerHashes {
  readonly #parts: PeerHashesParts;

  constructor(parts: PeerHashesParts) {
    this.#parts = parts;
  }

  /** Requests the hash at a revision from all peers concurrently. Resolves with one result per peer, in ID order. */
  at(revision: number): Promise<PeerHash[]> {
    const { membership, memberId } = this.#parts;
    const others = membership.members.filter(({ id, peerUrls }) => id !== memberId && peerUrls.length > 0);
    return Promise.all(others.map(({ id, peerUrls }) => this.#ask({ id, urls: peerUrls }, revision)));
  }

  async #ask(peer: Pick<PeerHash, "id" | "urls">, revision: number): Promise<PeerHash> {
    const { network, log, memberId } = this.#parts;
    const fields = {
      "local-member-id": formatId(memberId),
      "requested-revision": revision,
      "remote-peer-id": formatId(peer.id),
      "remote-peer-endpoints": peer.urls,
    };
    try {
      const body = encodeText(JSON.stringify({ revision }));
      const response = await network.request(peer.id, { method: "GET", path: hashKvPath, body });
      if (response.status === 200) return { ...peer, found: parseHash(response.body), failure: undefined };

      const error = decodeText(response.body).trim();
      log.warn("failed hash kv request", { ...fields, error });
      return { ...peer, found: undefined, failure: failureOf(response.status, error) };
    } catch (error) {
      log.warn("failed hash kv request", { ...fields, error: (error as Error).message });
      return { ...peer, found: undefined, failure: "unreachable" };
    }
  }
}

/** Handles a peer's request for the hash at the revision given in `body`. */
export async function serveHashKv(store: Pick<MvccStore, "hashKv">, body: Uint8Array): Promise<PeerResponse> {
  const revision = parseRevision(body);
  if (revision === undefined) return textLine(400, "error unmarshalling request");

  const outcome: HashKv | Failure = await store.hashKv(revision);
  if (isFailure(outcome))
    return textLine(400, failureTexts[outcome.error as keyof typeof failureTexts] ?? outcome.error);

  const { hash, currentRevision, compactRevision, hashRevision } = outcome;
  const response = {
    header: { revision: currentRevision },
    hash,
    compact_revision: compactRevision,
    hash_revision: hashRevision,
  };

  const headers = { "Content-Type": "application/json" };
  return { status: 200, headers, body: encodeText(JSON.stringify(response)) };
}

function failureOf(status: number, text: string): PeerHashFailure {
  if (status === 412) return "otherCluster";
  if (text.includes(failureTexts.compacted)) return "compacted";
  return text.includes(failureTexts.futureRevision) ? "futureRevision" : "unreachable";
}

/** Parses the requested revision. Go omits zero values, so an empty object means revision 0, the current revision. */
function parseRevision(body: Uint8Array): number | undefined {
  const request = parseObject(body);
  if (request === undefined) return undefined;
  const { revision = 0 } = request;
  return Number.isSafeInteger(revision) && (revision as number) >= 0 ? (revision as number) : undefined;
}

/** Parses a hash response from `serveHashKv` or Go etcd. Throws if it is malformed. */
function parseHash(body: Uint8Array): MemberHash {
  const { header, hash = 0, compact_revision: compactRevision = 0 } = parseObject(body) ?? {};
  const { revision: currentRevision } = (header ?? {}) as Record<string, unknown>;
  const numbers = { hash, compactRevision, currentRevision };
  if (!Object.values(numbers).every(Number.isSafeInteger)) throw new Error("the response contains no hash");
  return numbers as MemberHash;
}

/** The inputs of a corruption check. */
export interface CheckParts {
  readonly memberId: bigint;
  readonly store: MvccStore;
  readonly peers: PeerHashes;
  readonly log: Logger;
  readonly timeoutMs: number;
  /** Raises a CORRUPT alarm for a member. ID 0n means that the corrupt member is unknown. */
  raise(memberId: bigint): void;
}
