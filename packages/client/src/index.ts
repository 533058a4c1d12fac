/**
 * The etcd client library. Start with `EtcdClient`; `client.call(services.KV.Put, …)` and `client.stream` give access
 * to every gRPC method.
 */
export { services } from "@etcd-ts/proto";
export type { TlsOptions } from "./adapters/index.ts";
export type { Access, Maintenance, Members, Permission } from "./admin/index.ts";
export {
  browse,
  browseSorted,
  type Folder,
  type HistoryOptions,
  isTooLarge,
  type ListOptions,
  type ReadPage,
  readHistory,
  readKeys,
  type SkipOptions,
  scanHistory,
} from "./browse/index.ts";
export type { EtcdClientOptions } from "./client-options.ts";
export type { IncrementOptions, RateLimitOptions, RateLimitResult } from "./counter/index.ts";
export { type ClientClosing, EtcdClient } from "./etcd-client.ts";
export {
  InvalidValueError,
  type JsonEntry,
  type JsonEvent,
  type JsonValues,
  type JsonWatcher,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "./json/index.ts";
export type { KeyClient } from "./key-client.ts";
export {
  type Appended,
  type Attempt,
  type Bytes,
  type Comparison,
  type Condition,
  type DeleteOptions,
  type DeleteResult,
  type Entry,
  type EntryJson,
  type GuardOptions,
  type Interval,
  type KeyRange,
  KeySpace,
  type KeyTarget,
  type Operation,
  type Operations,
  op,
  type Page,
  type PageOptions,
  type PutOptions,
  type PutResult,
  type RangeOptions,
  type ReadOptions,
  type Transaction,
  type TransactionResult,
  type WriteOptions,
} from "./kv/index.ts";
export type { Lease, LeaseOptions } from "./lease/index.ts";
export type {
  ClaimOptions,
  Election,
  Leadership,
  Lock,
  LockOptions,
  ObserveOptions,
  TickClaim,
  TurnOptions,
} from "./lock/index.ts";
export type { ClientPorts, ClockJumps, Target, Transport } from "./ports/index.ts";
export { RawClient } from "./raw-client.ts";
export type {
  JsonMirrorOptions,
  Mirror,
  MirrorChange,
  MirrorOptions,
  Registration,
  RegistrationOptions,
} from "./recipes/index.ts";
export {
  type CallOptions,
  type ErrorCode,
  EtcdError,
  type Identity,
  isStaleToken,
  MessageStream,
  type OpenTelemetry,
  StreamCall,
  type StreamListener,
} from "./rpc/index.ts";
export {
  Subscription,
  type WatchEvent,
  type Watcher,
  type WatchHub,
  type WatchListener,
  type WatchOptions,
} from "./watch/index.ts";
