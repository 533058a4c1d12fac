/**
 * The history of the v2 API: requests with their responses, and samples taken directly from the members (indexes,
 * leaders and wall clocks ten times a second, and occasionally whole trees with their event histories). Applied state
 * is committed, so samples are as reliable as responses.
 */
import type { V2Asked } from "../../host/v2-door.ts";

/** The JSON form of a v2 node, as it appears in responses. */
export interface V2NodeJson {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly expiration?: string;
  readonly ttl?: number;
  readonly nodes?: readonly V2NodeJson[];
  readonly modifiedIndex?: number;
  readonly createdIndex?: number;
}

/** The JSON form of a v2 event, as it appears in responses, watches and the stored event history. */
export interface V2EventJson {
  readonly action: string;
  readonly node?: V2NodeJson;
  readonly prevNode?: V2NodeJson;
  /** Whether the event is a TTL refresh. It is set only in a member's stored event history. */
  readonly refresh?: boolean;
}

/** The JSON body of a v2 error response. */
export interface V2ErrorJson {
  readonly errorCode: number;
  readonly message: string;
  readonly cause?: string;
  readonly index: number;
}

/** One recorded v2 request other than a watch, with its response, if any. */
export interface V2Call {
  readonly step: number;
  readonly host: number;
  readonly life: number;
  readonly asked: V2Asked;
  readonly calledAt: number;
  readonly calledMs: number;
  /** The member's wall-clock time when the request was sent. `returnedWallMs` is its time at the response. */
  readonly calledWallMs: number;
  returnedWallMs: number;
  /** The sequence number of the response, or Infinity while there is no response. */
  returnedAt: number;
  returnedMs: number;
  status: number;
  /** The response's `X-Etcd-Index`; undefined if there is no response, or it lacks the header. */
  index: number | undefined;
  event: V2EventJson | undefined;
  error: V2ErrorJson | undefined;
}

/** One watch, from its request to its end. */
export interface V2WatchLog {
  readonly step: number;
  readonly host: number;
  readonly life: number;
  readonly key: string;
  readonly recursive: boolean;
  readonly stream: boolean;
  /** The request's `waitIndex`, or 0 to wait for the next change. */
  readonly since: number;
  readonly calledAt: number;
  /** The response's `X-Etcd-Index`; undefined until the headers have arrived. */
  startIndex: number | undefined;
  startedAt: number;
  startedMs: number;
  error: V2ErrorJson | undefined;
  readonly told: { readonly at: number; readonly ms: number; readonly event: V2EventJson }[];
  /** Whether the server ended the response, or its process ended as the response began. */
  ended: boolean;
}

/** A sample of one member's state. */
export interface V2Sample {
  readonly at: number;
  readonly ms: number;
  readonly host: number;
  readonly life: number;
  readonly index: number;
  readonly term: number;
  readonly leads: boolean;
  /** The number of times that the member's process has resumed after a pause. */
  readonly resumeCount: number;
  /** How far the member's wall clock is ahead of simulated time. */
  readonly offsetMs: number;
}

/** The JSON form of a v2 node in etcd's snapshots. */
export interface V2StoredNode {
  readonly Path: string;
  readonly CreatedIndex: number;
  readonly ModifiedIndex: number;
  readonly ExpireTime: string;
  readonly Value: string;
  readonly Children: Readonly<Record<string, V2StoredNode>> | null;
}

/** A copy of one member's whole v2 tree and event history at one moment. */
export interface V2Dump {
  readonly at: number;
  readonly ms: number;
  readonly host: number;
  readonly life: number;
  /** Whether the cluster was free of faults at the time of the dump. */
  readonly calm: boolean;
  readonly index: number;
  readonly root: V2StoredNode;
  readonly events: readonly V2EventJson[];
}

/** All v2 requests, watches and samples of a schedule. */
export interface V2History {
  /** The time at which the schedule began, in milliseconds since the Unix epoch. */
  readonly beginMs: number;
  readonly dialect: string;
  readonly calls: V2Call[];
  readonly watches: V2WatchLog[];
  readonly samples: V2Sample[];
  readonly dumps: V2Dump[];
  /**
   * Whether the cluster runs on a journal. Writes then bypass the leader, so only the writes that the leader itself
   * serves prove that it is running.
   */
  readonly isOnJournal?: boolean;
}
