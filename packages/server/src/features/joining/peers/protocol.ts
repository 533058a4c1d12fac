/**
 * The two JSON requests of joining, on the peer port. `POST /cluster/status` changes nothing and, like `/members`,
 * needs no token. `POST /cluster/join` goes to the leader and can be repeated. IDs are hexadecimal strings.
 */

import * as v from "valibot";
import { required } from "../../../lib/assert.ts";
import { flag, listOf, maybe, parsedBy, text } from "../../../lib/json-schema.ts";
import type { PeerResponse } from "../../../ports/index.ts";
import { formatId, parseId, parseUrls, type ReadonlyMember, removalCauses } from "../../../state/membership/index.ts";
import { dataCopySchema, encodeCopy } from "../copies/data-copy.ts";
import { waitingReportSchema } from "../phases/waiting.ts";

/** The paths of the status request and the join request on the peer port. */
export const joinPaths = { status: "/cluster/status", join: "/cluster/join" } as const;

const nameLengthMax = 1_024;
const urlsMax = 32;

/** A member or cluster ID, as `decodeId` normalizes it. */
export const idSchema = parsedBy(v.string(), decodeId);
const urlsSchema = parsedBy(listOf(v.string()), decodeUrls);

/** The JSON form of a `Participant`. */
export const participantSchema = v.object({
  id: idSchema,
  name: v.pipe(v.string(), v.maxLength(nameLengthMax)),
  peerUrls: urlsSchema,
});

/** A member, or a process that wants to become one. */
export type Participant = Readonly<v.InferOutput<typeof participantSchema>>;

const participantsSchema = v.pipe(v.array(participantSchema), v.readonly());

/** The JSON form of a `Placement`. */
export const placementSchema = v.object({
  clusterId: idSchema,
  /** The name from `--initial-cluster-token`. Absent if the cluster has no name. */
  clusterName: maybe(v.pipe(v.string(), v.nonEmpty())),
  members: participantsSchema,
  /** Whether `members` are the initial members, which all write the same first log entries. */
  isBootstrap: flag,
});

/** The cluster that a new member bootstraps or joins. */
export type Placement = Readonly<v.InferOutput<typeof placementSchema>>;

/** The JSON form of a `PeerStatus`. */
export const statusSchema = v.object({
  /**
   * The responder's state. `removed` is like `empty`, but the data of a removed member is still in the directory.
   * `recovering` means that a quorum recovery is in progress.
   */
  state: v.picklist(["empty", "removed", "recovering", "waiting", "member"]),
  self: maybe(participantSchema),
  /**
   * The reason why the responder is waiting for an operator; undefined if it is not. If it is waiting and has data,
   * `state` is `waiting`.
   */
  waiting: maybe(waitingReportSchema),
  bootstrapExpect: v.fallback(v.number(), 0),
  /**
   * The IDs of the empty peers with `--bootstrap-expect` that the responder has found. Present if its cluster is to
   * start from a backup.
   */
  follows: maybe(v.array(v.string())),
  /**
   * The state of an empty responder's own backup: `empty`, `used`, or `unknown`, with its `end`, or the `error` of a
   * read. Absent if it needs no such proof.
   */
  backup: maybe(
    v.object({ kind: v.string(), error: v.optional(v.string()), end: maybe(v.object({ key: text, text })) }),
  ),
  /** The step that an empty responder has reached in an automatic restore. */
  progress: maybe(v.string()),
  /**
   * The sorted IDs of the responder and the peers in its `--join` list, if all of them had no data when it last asked.
   */
  emptyIds: listOf(v.string()),
  clusterId: v.fallback(idSchema, ""),
  /** The cluster name that the responder has recorded, or else the name in its `--initial-cluster-token`. */
  clusterName: text,
  /** The IDs of the clusters, or of their members, that restores have replaced with the responder's cluster. */
  replacedIds: listOf(v.string()),
  /** The IDs of the clusters over which an operator has chosen the responder's data while it waited. */
  ignoredClusters: listOf(v.string()),
  /** The token of the responder's incarnation; empty if it has none. */
  incarnation: text,
  /** The initial members of the cluster, if the responder took part in its bootstrap. */
  initialMembers: v.fallback(participantsSchema, []),
  /** The generations of a running member, as `formatLineage` encodes them. */
  generation: maybe(v.string()),
  /** Whether the responder is the leader, as a quorum has confirmed for this request. */
  isLeader: flag,
  leaderUrls: v.fallback(urlsSchema, []),
  /** The requester's peer URLs in the member list. */
  requesterUrls: v.fallback(urlsSchema, []),
  /** Whether a member with the requester's ID has ever served clients. */
  hasRequesterServed: flag,
  /**
   * Whether the requester's ID has been removed from the cluster, or a quorum recovery has discarded the entry that
   * added it.
   */
  isRequesterRemoved: flag,
  removalCause: maybe(v.picklist(removalCauses)),
  /** Whether the responder admits a new member only with a join token. */
  needsJoinToken: flag,
  /** The responder's data, if the requester wants it. */
  copy: maybe(dataCopySchema),
});

/** The response to a status request. Fields that do not apply to the state are empty. */
export type PeerStatus = Readonly<v.InferOutput<typeof statusSchema>>;

/** The status that a peer URL returned, or the error that prevented it. */
export interface StatusResponse {
  readonly url: string;
  readonly status?: PeerStatus;
  readonly error?: string;
  /** Whether any HTTP response arrived, which shows that a process listens at `url`. */
  readonly hasResponded: boolean;
}

/**
 * The HTTP statuses of a join request. After `refused`, `duplicate` and `otherCluster`, a retry is useless until an
 * operator acts.
 */
export const joinStatuses = {
  ok: 200,
  malformed: 400,
  refused: 403,
  duplicate: 409,
  idUsed: 410,
  otherCluster: 412,
  retry: 503,
} as const;

/** The JSON form of a `Requester`. */
export const requesterSchema = v.object({
  id: maybe(idSchema),
  clusterId: maybe(v.string()),
  wantsCopy: maybe(v.boolean()),
});

/** The sender of a status request. `clusterId` is set once it has a WAL. */
export type Requester = Readonly<v.InferOutput<typeof requesterSchema>>;

/** Returns the first response of another process with this member's ID, which runs on a copy of its data directory. */
export function findCopy(
  responses: readonly StatusResponse[],
  own: Omit<Participant, "name">,
): StatusResponse | undefined {
  return responses.find(
    ({ status }) => status?.self?.id === own.id && !hasSameItems(status.self.peerUrls, own.peerUrls),
  );
}

/** Returns a status with the given fields, and all others empty. */
export function statusOf(fields: Partial<PeerStatus> & Pick<PeerStatus, "state">): PeerStatus {
  return { ...v.parse(statusSchema, { state: fields.state }), ...fields };
}

/** Returns the response that carries a status. */
export function statusResponse(status: PeerStatus): PeerResponse {
  return jsonResponse(joinStatuses.ok, { ...status, copy: status.copy && encodeCopy(status.copy) });
}

/** Validates a non-zero ID and returns it in its normal form, or undefined if it is malformed. */
export function decodeId(value = ""): string | undefined {
  const id = parseId(value);
  return id === undefined || id === 0n ? undefined : formatId(id);
}

/** Returns the number for an ID that `decodeId` or `formatId` has produced. */
export function numericId(id: string): bigint {
  return required(parseId(id), "an ID is validated where it is read");
}

/** Validates a non-empty list of URLs. Returns undefined if it is malformed. */
export function decodeUrls(texts: readonly string[] = []): readonly string[] | undefined {
  const urls = texts.length <= urlsMax ? parseUrls(texts) : undefined;
  return urls?.ok ? urls.value.map(({ text }) => text) : undefined;
}

/** Encodes a value as a JSON body. */
export function json(value: object): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

/** Returns an HTTP response with a JSON body. */
export function jsonResponse(status: number, value: object): PeerResponse {
  return { status, headers: { "Content-Type": "application/json" }, body: json(value) };
}

/** Converts an entry of the member list to a `Participant`. */
export function participantOf({ id, name, peerUrls }: ReadonlyMember): Participant {
  return { id: formatId(id), name, peerUrls };
}

/** Converts a `Participant` to the member list entry of a voter that has no client URLs yet. */
export function memberOf({ id, name, peerUrls }: Participant): ReadonlyMember {
  return { id: numericId(id), name, peerUrls, clientUrls: [], isLearner: false };
}

/** Returns whether two lists have the same items, in any order. */
export function hasSameItems(left: readonly string[], right: readonly string[]): boolean {
  return left.every((item) => right.includes(item)) && right.every((item) => left.includes(item));
}
