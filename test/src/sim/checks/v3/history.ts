/**
 * The history of a schedule in the order in which clients saw it: every request with its response, if any, and
 * everything that watches received. Sequence numbers are exact: a call that returned before another started has the
 * smaller number.
 */
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  FilterType,
  HashKVRequest,
  HashKVResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "@etcd-ts/proto";

/** Request and response of each kind of call. */
export interface CallTypes {
  range: [RangeRequest, RangeResponse];
  put: [PutRequest, PutResponse];
  delete: [DeleteRangeRequest, DeleteRangeResponse];
  txn: [TxnRequest, TxnResponse];
  compact: [CompactionRequest, CompactionResponse];
  grant: [LeaseGrantRequest, LeaseGrantResponse];
  revoke: [LeaseRevokeRequest, LeaseRevokeResponse];
  keepAlive: [LeaseKeepAliveRequest, LeaseKeepAliveResponse];
  timeToLive: [LeaseTimeToLiveRequest, LeaseTimeToLiveResponse];
  leases: [LeaseLeasesRequest, LeaseLeasesResponse];
  hashKv: [HashKVRequest, HashKVResponse];
}
export type CallKind = keyof CallTypes;

/** One request and its response, if any. */
export interface Call<Kind extends CallKind = CallKind> {
  readonly kind: Kind;
  readonly step: number;
  /** The host that received the call. If a write was sent to several, it is the one that responded. */
  host: number;
  /** Identifies the run of that host's process. It increases with each restart. */
  life: number;
  readonly request: CallTypes[Kind][0];
  readonly calledAt: number;
  readonly calledMs: number;
  /** The sequence number of the response, or Infinity while there is no response. */
  returnedAt: number;
  returnedMs: number;
  /** The time of the response on the member's clock, which a blocking fsync puts ahead of `returnedMs`. */
  servedMs?: number;
  response: CallTypes[Kind][1] | undefined;
  /** Text of the error, if the call failed. */
  error: string | undefined;
}
/** A call of any kind, discriminated by `kind`. */
export type AnyCall = { [Kind in CallKind]: Call<Kind> }[CallKind];

/** A change of one key, as a watch reported it. */
export interface SeenEvent {
  readonly revision: number;
  readonly key: string;
  /** The key's new content, or undefined if the key was deleted. */
  readonly kv: Kv | undefined;
  readonly prevKv: Kv | undefined;
}

/** A key-value pair with strings instead of bytes. */
export interface Kv {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/**
 * One response that a watcher received: its creation, events, a progress notification, or its cancellation by a
 * compaction.
 */
export type Told =
  | {
      readonly kind: "created";
      readonly at: number;
      readonly revision: number;
      readonly life: number;
      readonly from: number;
    }
  | {
      readonly kind: "events";
      readonly at: number;
      readonly ms: number;
      readonly revision: number;
      readonly events: readonly SeenEvent[];
    }
  | { readonly kind: "progress"; readonly at: number; readonly revision: number }
  | { readonly kind: "compacted"; readonly at: number; readonly revision: number };

/** Everything that one watch received, across all reconnects. */
export interface WatchLog {
  readonly step: number;
  readonly key: string;
  readonly end: string;
  readonly prevKv: boolean;
  readonly filters: readonly FilterType[];
  readonly told: Told[];
}

/** All calls and watches of a schedule. */
export interface History {
  readonly calls: AnyCall[];
  /** The log of the observer, a watch on all keys from the first revision. The other checks rely on this log. */
  readonly observer: WatchLog;
  readonly watches: WatchLog[];
  /**
   * Prefix of the keys of a client whose calls are not recorded. A revision that changes only such keys needs no
   * matching call.
   */
  readonly unrecordedPrefix?: string;
}
