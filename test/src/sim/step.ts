/**
 * The steps of a schedule: plain data, so that a failing one can be printed, and made shorter by leaving steps out. Steps name revisions by
 * their distance from what clients have seen, and leases by a number, because the real ones are known only when the step is done.
 */
import type { CompareResult, CompareTarget, FilterType, SortOrder, SortTarget } from "@etcd-ts/proto";
import type { V2Dialect } from "@etcd-ts/server";
import type { AuthSpec } from "./auth-plan.ts";
import type { Weather } from "./network.ts";
import type { CrashKind } from "./simulated-host.ts";
import type { V2Spec } from "./v2-plan.ts";

/** A key or an interval of keys; `end` as in the API ("" one key, "\0" from the key on). */
export interface Span {
  readonly key: string;
  readonly end: string;
}

/** A range request with its options. */
export interface RangeSpec extends Span {
  readonly kind: "range";
  /** How many revisions before the newest one seen; undefined for the current revision. */
  readonly back?: number | undefined;
  readonly serializable: boolean;
  readonly limit: number;
  readonly countOnly: boolean;
  readonly keysOnly: boolean;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
}

/** A put; its value is unique to the step. */
export interface PutSpec {
  readonly kind: "put";
  readonly key: string;
  readonly value: string;
  /** Number of a lease, 0 for none. */
  readonly lease: number;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

/** A delete of a key or interval. */
export interface DeleteSpec extends Span {
  readonly kind: "delete";
  readonly prevKv: boolean;
}

/** One compare of a transaction. */
export interface CompareSpec extends Span {
  readonly target: CompareTarget;
  readonly result: CompareResult;
  /** Version, or revisions back, or number of a lease. */
  readonly number: number;
  readonly value: string;
}

/** A transaction, whose branches may hold further ones. */
export interface TxnSpec {
  readonly kind: "txn";
  readonly compare: readonly CompareSpec[];
  readonly success: readonly (PutSpec | DeleteSpec | RangeSpec | TxnSpec)[];
  readonly failure: readonly (PutSpec | DeleteSpec | RangeSpec | TxnSpec)[];
}

/** A request of a v3 client. */
export type CallSpec =
  | RangeSpec
  | PutSpec
  | DeleteSpec
  | TxnSpec
  | { readonly kind: "compact"; readonly back: number; readonly physical: boolean }
  | { readonly kind: "grant"; readonly lease: number; readonly ttl: number }
  | { readonly kind: "revoke" | "keepAlive" | "timeToLive"; readonly lease: number }
  | { readonly kind: "leases" }
  | { readonly kind: "hashKv"; readonly back: number }
  | { readonly kind: "defragment" };

/** A watch that is opened, and opened again after each crash, from where it was. */
export interface WatchSpec extends Span {
  readonly kind: "watch";
  /** How many revisions before the newest one seen. Negative is in the future, and undefined means from now on. */
  readonly back?: number | undefined;
  readonly prevKv: boolean;
  readonly filters: readonly FilterType[];
  readonly progressNotify: boolean;
  /** The client pauses after one in this many responses; 0 means that it never pauses. */
  readonly slow: number;
}

/** A fault of a host, a disk or the network. */
export type FaultSpec =
  | { readonly kind: "crash"; readonly how: CrashKind; readonly downMs: number }
  | { readonly kind: "cutAfter"; readonly operations: number }
  | { readonly kind: "pause"; readonly forMs: number }
  | { readonly kind: "slowDisk"; readonly delayMs: number; readonly forMs: number }
  | { readonly kind: "fullDisk"; readonly forMs: number }
  | { readonly kind: "jump"; readonly byMs: number }
  /** The host gets new drives and a new place in the cluster; or none. */
  | { readonly kind: "place"; readonly stays: boolean; readonly asLearner: boolean }
  /** A bit of what it stored flips, and then the same. */
  | { readonly kind: "damage"; readonly asLearner: boolean }
  | { readonly kind: "moveLeader"; readonly to: number }
  /** Links from one host to another that carry nothing. */
  | { readonly kind: "partition"; readonly links: readonly (readonly [number, number])[]; readonly forMs: number }
  | { readonly kind: "weather"; readonly weather: Weather; readonly forMs: number };

/** A fault on the way to the witness, or the operator's change of it. Loss is in thousandths. */
export type WitnessSpec =
  | { readonly kind: "witnessCut"; readonly hosts: readonly number[]; readonly forMs: number }
  | { readonly kind: "witnessWeather"; readonly lossShare: number; readonly delayMs: number; readonly forMs: number }
  | { readonly kind: "witnessSet" | "witnessRemove" };

/** A request for progress on every open watch. */
export interface ProgressSpec {
  readonly kind: "progress";
}

/** One step of a schedule, and its time. */
export interface Step {
  readonly atMs: number;
  /** Position in the whole schedule: names the step when others are left out. */
  readonly number: number;
  /** Index of the host it concerns. */
  readonly host: number;
  readonly what: CallSpec | WatchSpec | FaultSpec | ProgressSpec | V2Spec | AuthSpec | WitnessSpec;
}

/** Which host is left, how its process ends, and how long it is alone before. */
export interface ForcedStartPlan {
  readonly survivor: number;
  readonly how: CrashKind;
  /** 0: it is connected until the end. */
  readonly cutMs: number;
  /** How long the last writes are in flight. */
  readonly lastMs: number;
}

/** A schedule: the cluster and the steps. */
export interface Plan {
  readonly seed: number;
  readonly hosts: number;
  /** The number of hosts that bootstrap the cluster. The others wait to be added. */
  readonly bootstrapMembers: number;
  readonly durationMs: number;
  readonly snapshotCount: number;
  /** Whether members shorten the wait for their first election. */
  readonly tickAdvance: boolean;
  /** Whether members use pre-vote, which is off by default in 3.4. */
  readonly preVote: boolean;
  /** How the schedule ends with a forced start, if it does. */
  readonly forcedStart: ForcedStartPlan | undefined;
  /** Whether the log is a journal in a database, and not Raft. */
  readonly journal?: boolean;
  /** Whether the cluster has a witness. */
  readonly witness?: boolean;
  /** Whether the schedule ends before the graceful restart of all members, and so without a forced start. */
  readonly endsEarly?: boolean;
  /** Which release's v2 API the members serve. */
  readonly v2Dialect: V2Dialect;
  readonly steps: readonly Step[];
}
