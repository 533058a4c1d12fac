/**
 * The outcomes of operations on the v2 tree: either a failure or an event. An event serves as the response, as the
 * history record and as the watch notification. Failures and events are independent of dialects; `api/v2` and
 * `api/legacy` format them.
 */
import type { V2ErrorCode } from "@etcd-ts/proto";
import type { NodeView } from "./node.ts";

/** The kinds of events, as named in responses to clients. */
export const v2Actions = {
  get: "get",
  create: "create",
  set: "set",
  update: "update",
  delete: "delete",
  compareAndSwap: "compareAndSwap",
  compareAndDelete: "compareAndDelete",
  expire: "expire",
} as const;
export type V2Action = (typeof v2Actions)[keyof typeof v2Actions];

/** One change or read of the tree. It is immutable, because the history and watchers share it. */
export interface V2Event {
  readonly action: V2Action;
  readonly node: NodeView;
  readonly prevNode: NodeView | undefined;
  /** Whether this is a TTL refresh, which notifies no watcher. */
  readonly refresh: boolean;
  /**
   * Whether an update kept the file's previous value, which happens only with 0.2 semantics. This field is not stored.
   */
  readonly keptValue?: boolean;
  /**
   * True if the event's values were dropped from memory and must be read from the backend. Only events held by
   * `EventHistory` have it.
   */
  readonly lacksValues?: true;
  /** The v2 index after the operation: for a change, the index of that change, and for a read, the latest index. */
  readonly storeIndex: number;
}

/** The expected and the actual value and index of a v2 comparison that failed. */
export interface Mismatch {
  /** The value that the request expected; empty if the value was not compared. */
  readonly wantedValue: string;
  readonly value: string;
  /** The modified index that the request expected; 0 if the index was not compared. */
  readonly wantedIndex: number;
  /** The expected index as the client sent it, if it is too large for a JavaScript number to hold exactly. */
  readonly wantedIndexText?: string;
  readonly index: number;
}

/** An expected failure of a v2 operation. */
export interface V2Failure {
  readonly code: V2ErrorCode;
  /** Usually the path that caused the error, including the namespace. */
  readonly cause: string;
  /** The v2 index of the tree at the time of the failure. */
  readonly index: number;
  readonly mismatch?: Mismatch;
}

/** The outcome of an operation; `SYNC` has neither event nor failure. */
export type V2Result =
  | { readonly event: V2Event; readonly failure?: undefined }
  | { readonly failure: V2Failure; readonly event?: undefined }
  | { readonly event?: undefined; readonly failure?: undefined };

/** Returns whether the event created the node, in which case clients get status 201. */
export function isCreated(event: V2Event): boolean {
  return event.action === v2Actions.create || (event.action === v2Actions.set && event.prevNode === undefined);
}
