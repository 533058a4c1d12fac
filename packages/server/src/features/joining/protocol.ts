/**
 * The two JSON requests of joining, on the peer port. `POST /cluster/status` changes nothing and, like `/members`,
 * needs no token. `POST /cluster/join` goes to the leader and can be repeated. IDs are hexadecimal strings.
 */

import { within } from "../../lib/wait.ts";
import type { Clock, PeerClient, PeerResponse } from "../../ports/index.ts";
import {
  formatId,
  parseId,
  parseUrls,
  type ReadonlyMember,
  type RemovalCause,
  removalCauses,
} from "../../state/membership/index.ts";
import { type DataCopy, decodeCopy, encodeCopy } from "./data-copy.ts";
import { decodeWaitingReport, type WaitingReport } from "./waiting.ts";

/** The paths of the status request and the join request on the peer port. */
export const joinPaths = { status: "/cluster/status", join: "/cluster/join" } as const;

/** A member, or a process that wants to become one. */
export interface Participant {
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** The cluster that a new member bootstraps or joins. */
export interface Placement {
  readonly clusterId: string;
  /** The name from `--initial-cluster-token`. Absent if the cluster has no name. */
  readonly clusterName?: string;
  readonly members: readonly Participant[];
  /** Whether `members` are the initial members, which all write the same first log entries. */
  readonly isBootstrap: boolean;
}

const states = ["empty", "removed", "recovering", "waiting", "member"] as const;

/** The response to a status request. Fields that do not apply to the state are empty. */
export interface PeerStatus {
  /**
   * The responder's state. `removed` is like `empty`, but the data of a removed member is still in the directory.
   * `recovering` means that a quorum recovery is in progress.
   */
  readonly state: (typeof states)[number];
  readonly self: Participant | undefined;
  /**
   * The reason why the responder is waiting for an operator; undefined if it is not. If it is waiting and has data,
   * `state` is `waiting`.
   */
  readonly waiting: WaitingReport | undefined;
  readonly bootstrapExpect: number;
  /**
   * The sorted IDs of the responder and the peers in its `--join` list, if all of them had no data when it last asked.
   */
  readonly emptyIds: readonly string[];
  readonly clusterId: string;
  /** The cluster name that the responder has recorded, or else the name in its `--initial-cluster-token`. */
  readonly clusterName: string;
  /** The token of the responder's incarnation; empty if it has none. */
  readonly incarnation: string;
  /** The initial members of the cluster, if the responder took part in its bootstrap. */
  readonly initialMembers: readonly Participant[];
  /**
   * The responder's generations, as `formatLineage` encodes them; undefined if its release does not track generations.
   */
  readonly generation?: string | undefined;
  /** Whether the responder is the leader, as a quorum has confirmed for this request. */
  readonly isLeader: boolean;
  readonly leaderUrls: readonly string[];
  /** The requester's peer URLs in the member list. */
  readonly requesterUrls: readonly string[];
  /** Whether a member with the requester's ID has ever served clients. */
  readonly hasRequesterServed: boolean;
  /**
   * Whether the requester's ID has been removed from the cluster, or a quorum recovery has discarded the entry that
   * added it.
   */
  readonly isRequesterRemoved: boolean;
  readonly removalCause: RemovalCause | undefined;
  /** Whether the responder admits a new member only with a join token. */
  readonly needsJoinToken: boolean;
  /** The responder's data, if the requester wants it. Releases before 1.3 do not send it. */
  readonly copy: DataCopy | undefined;
}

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

const nameLengthMax = 1_024;
const urlsMax = 32;

/** Requests the status of one URL. Never rejects. */
export async function requestStatus(
  client: PeerClient,
  { url, address, requester }: { readonly url: string; readonly address?: string; readonly requester: Requester },
): Promise<StatusResponse> {
  try {
    const { status, body } = await client.ask(url, {
      method: "POST",
      path: joinPaths.status,
      body: json(requester),
      address,
    });
    const decoded = status === 200 ? decodeStatus(fieldsOf(body)) : undefined;
    if (decoded !== undefined) return { url, status: decoded, hasResponded: true };
    const error = status === 503 ? "it is starting" : `it does not support --join (HTTP ${status})`;
    return { url, error, hasResponded: true };
  } catch (error) {
    return { url, error: (error as Error).message, hasResponded: false };
  }
}

/** Returns a client whose requests have a shorter timeout. */
export function withTimeout(client: PeerClient, { clock, timeoutMs }: { clock: Clock; timeoutMs: number }): PeerClient {
  return {
    resolve: async (url) => (await client.resolve?.(url)) ?? [],
    async ask(url, request) {
      const response = await within(clock, timeoutMs, client.ask(url, request));
      if (response === undefined) throw new Error("request timed out");
      return response;
    },
  };
}

/** The sender of a status request. `clusterId` is set once it has a WAL. */
export interface Requester {
  readonly id?: string;
  readonly clusterId?: string;
  readonly wantsCopy?: boolean;
}

/** Requests the status of all URLs, and also of the leader if the responses name a leader at another URL. */
export async function surveyPeers(
  client: PeerClient,
  { urls, requester }: { readonly urls: readonly string[]; readonly requester: Requester },
): Promise<StatusResponse[]> {
  const ask = async (all: readonly string[]) =>
    (await Promise.all(all.map((url) => requestAtAllAddresses(client, { url, requester })))).flat();
  const listed = await ask(urls);
  if (listed.some(({ status }) => status?.isLeader)) return listed;
  const leaderUrls = new Set(listed.flatMap(({ status }) => status?.leaderUrls ?? []));
  return [...listed, ...(await ask([...leaderUrls].filter((url) => !urls.includes(url))))];
}

/** Requests a status at every address of a URL's host, because one name may stand for several members. */
async function requestAtAllAddresses(
  client: PeerClient,
  request: { readonly url: string; readonly requester: Requester },
): Promise<StatusResponse[]> {
  const addresses = (await client.resolve?.(request.url))?.slice(0, urlsMax) ?? [];
  if (addresses.length < 2) return [await requestStatus(client, request)];

  const responses = await Promise.all(
    addresses.map(async (address) => ({
      ...(await requestStatus(client, { ...request, address })),
      isV6: address.includes(":"),
    })),
  );
  const reached = responses.filter(({ hasResponded }) => hasResponded);
  if (reached.length === 0) return responses.slice(0, 1);

  // Keep an address that did not respond, as a member that is down, unless the host name is one member's own or no
  // address of that IP family responded.
  if (reached.some(({ status }) => status?.self?.peerUrls.includes(request.url))) return reached;
  return responses.filter(({ isV6 }) => reached.some((other) => other.isV6 === isV6));
}

/** Returns whether a status comes from another process with this member's ID: a copy of its data directory. */
export function isCopyOf({ self }: PeerStatus, own: Omit<Participant, "name">): boolean {
  return self?.id === own.id && !hasSameItems(self.peerUrls, own.peerUrls);
}

/** Returns a status with the given fields, and all others empty. */
export function statusOf(fields: Partial<PeerStatus> & { readonly state: PeerStatus["state"] }): PeerStatus {
  return { ...decodeStatus({ state: fields.state })!, ...fields };
}

/** Returns the response that carries a status. */
export function statusResponse(status: PeerStatus): PeerResponse {
  return jsonResponse(joinStatuses.ok, { ...status, copy: status.copy && encodeCopy(status.copy) });
}

function decodeStatus(fields: Record<string, unknown>): PeerStatus | undefined {
  const state = states.find((one) => one === fields["state"]);
  if (state === undefined) return undefined;
  return {
    state,
    self: decodeParticipant(fields["self"]),
    waiting: decodeWaitingReport(fields["waiting"]),
    bootstrapExpect: Number(fields["bootstrapExpect"] ?? 0),
    emptyIds: textsOf(fields["emptyIds"]),
    clusterId: decodeId(fields["clusterId"]) ?? "",
    clusterName: textOf(fields["clusterName"]),
    incarnation: textOf(fields["incarnation"]),
    removalCause: removalCauses.find((cause) => cause === fields["removalCause"]),
    initialMembers: decodeParticipants(fields["initialMembers"]) ?? [],
    generation: typeof fields["generation"] === "string" ? fields["generation"] : undefined,
    isLeader: fields["isLeader"] === true,
    leaderUrls: decodeUrls(fields["leaderUrls"]) ?? [],
    requesterUrls: decodeUrls(fields["requesterUrls"]) ?? [],
    hasRequesterServed: fields["hasRequesterServed"] === true,
    isRequesterRemoved: fields["isRequesterRemoved"] === true,
    needsJoinToken: fields["needsJoinToken"] === true,
    copy: decodeCopy(fields["copy"]),
  };
}

/** Validates a placement from JSON. Returns undefined if it is malformed. */
export function decodePlacement(value: unknown): Placement | undefined {
  const fields = objectOf(value);
  const clusterId = decodeId(fields["clusterId"]);
  const members = decodeParticipants(fields["members"]);
  if (clusterId === undefined || members === undefined) return undefined;
  const clusterName = textOf(fields["clusterName"]);
  return { clusterId, ...(clusterName && { clusterName }), members, isBootstrap: fields["isBootstrap"] === true };
}

/** Validates a participant from JSON. Returns undefined if it is malformed. */
export function decodeParticipant(value: unknown): Participant | undefined {
  const fields = objectOf(value);
  const id = decodeId(fields["id"]);
  const name = fields["name"];
  const peerUrls = decodeUrls(fields["peerUrls"]);
  if (id === undefined || peerUrls === undefined) return undefined;
  return typeof name === "string" && name.length <= nameLengthMax ? { id, name, peerUrls } : undefined;
}

function decodeParticipants(value: unknown): Participant[] | undefined {
  const all = Array.isArray(value) ? value.map(decodeParticipant) : undefined;
  return all?.every((one) => one !== undefined) ? all : undefined;
}

/** Validates a non-zero ID from JSON and returns it in its normal form, or undefined if it is malformed. */
export function decodeId(value: unknown): string | undefined {
  const id = typeof value === "string" ? parseId(value) : undefined;
  return id === undefined || id === 0n ? undefined : formatId(id);
}

/** Validates a non-empty list of URLs from JSON. Returns undefined if it is malformed. */
export function decodeUrls(value: unknown): string[] | undefined {
  const texts = textsOf(value);
  const urls = texts.length <= urlsMax ? parseUrls(texts) : undefined;
  return urls?.ok ? urls.value.map(({ text }) => text) : undefined;
}

/** Returns a parsed JSON value if it is a string, and "" otherwise. */
export function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Returns the strings in a parsed JSON array; none if the value is not an array. */
export function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === "string") : [];
}

/** Returns the fields of a parsed JSON object or array; none if the value is anything else. */
export function objectOf(value: unknown): Record<string, unknown> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}

/**
 * Parses JSON text and returns the object's fields. Returns an empty object unless the input is a JSON object or array.
 */
export function fieldsOf(input: Uint8Array | string): Record<string, unknown> {
  try {
    return objectOf(JSON.parse(typeof input === "string" ? input : new TextDecoder().decode(input)));
  } catch {
    return {};
  }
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
  return { id: parseId(id)!, name, peerUrls, clientUrls: [], isLearner: false };
}

/** Returns whether two lists have the same items, in any order. */
export function hasSameItems(left: readonly string[], right: readonly string[]): boolean {
  return left.every((item) => right.includes(item)) && right.every((item) => left.includes(item));
}
