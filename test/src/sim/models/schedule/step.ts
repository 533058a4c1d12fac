/**
 * The steps of a schedule. They are plain data, so that a failing schedule can be printed and minimized. Steps specify
 * revisions relative to those that clients have seen, and leases by a number, because the real values are known only at
 * run time.
 */

import type { CompareResult, CompareTarget, FilterType, SortOrder, SortTarget } from "@etcd-ts/proto";
import type { V2Dialect } from "@etcd-ts/server";
import type { ReleaseMix, Weather } from "../../cluster/network.ts";
import type { CrashKind } from "../../cluster/simulated-host.ts";
import type { HostState } from "../../faults/host-states.ts";
import type { Settings } from "../../host/config-of.ts";
import type { Slowdown } from "../../host/drives.ts";
import type { SegmentDamage } from "../../host/segment-damage.ts";
import type { AuthSpec } from "../../load/auth-plan.ts";
import type { V2Spec } from "../../load/v2-plan.ts";

/**
 * A key or a key range. `end` is the API's `range_end`: "" selects only `key`, and "\0" selects all keys from `key` on.
 */
export interface Span {
  readonly key: string;
  readonly end: string;
}

/** The revision from which a request's `back` counts. */
export interface RevisionBase {
  /** Whether that is the last compaction which a client has requested, instead of the newest revision. */
  readonly isFromCompaction?: boolean;
}

/** A range request with its options. */
export interface RangeSpec extends Span, RevisionBase {
  readonly kind: "range";
  /**
   * The revision to read, as a distance back from the newest revision that clients have seen. Undefined reads the
   * current revision.
   */
  readonly back?: number | undefined;
  readonly serializable: boolean;
  readonly limit: number;
  readonly countOnly: boolean;
  readonly keysOnly: boolean;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
}

/** A put. Its value is unique to the step, or empty with `ignoreValue`. */
export interface PutSpec {
  readonly kind: "put";
  readonly key: string;
  readonly value: string;
  /** The number that identifies the lease within the schedule (see `leaseId`), or 0 for no lease. */
  readonly lease: number;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

/** A request that deletes one key or a key range. */
export interface DeleteSpec extends Span {
  readonly kind: "delete";
  readonly prevKv: boolean;
}

/** One compare of a transaction. */
export interface CompareSpec extends Span {
  readonly target: CompareTarget;
  readonly result: CompareResult;
  /** A version, a relative revision or a lease number, depending on the compare target. */
  readonly number: number;
  readonly value: string;
}

/** A transaction, whose branches may contain nested transactions. */
export interface TxnSpec {
  readonly kind: "txn";
  readonly compare: readonly CompareSpec[];
  readonly success: readonly (PutSpec | DeleteSpec | RangeSpec | TxnSpec)[];
  readonly failure: readonly (PutSpec | DeleteSpec | RangeSpec | TxnSpec)[];
}

/** A schedule step that sends a request as a v3 client. */
export type CallSpec =
  | RangeSpec
  | PutSpec
  | DeleteSpec
  | TxnSpec
  | { readonly kind: "compact"; readonly back: number; readonly physical: boolean }
  | { readonly kind: "grant"; readonly lease: number; readonly ttl: number }
  | { readonly kind: "revoke" | "keepAlive" | "timeToLive"; readonly lease: number }
  | { readonly kind: "leases" }
  | ({ readonly kind: "hashKv"; readonly back: number } & RevisionBase)
  | UnrecordedSpec;

/**
 * A request that changes no key, and so is not part of the history. `ballast` is a transaction with a large compare.
 */
export type UnrecordedSpec =
  | { readonly kind: "defragment" }
  | { readonly kind: "ballast"; readonly bytes: number }
  | { readonly kind: "slowRead"; readonly forMs: number };

/** A watch, which resumes from its last revision after each crash. */
export interface WatchSpec extends Span, RevisionBase {
  readonly kind: "watch";
  /**
   * The start revision, as the number of revisions before the newest one that clients have seen. A negative value is in
   * the future, and undefined starts the watch at the next change.
   */
  readonly back?: number | undefined;
  readonly prevKv: boolean;
  readonly filters: readonly FilterType[];
  readonly progressNotify: boolean;
  /** The client pauses after one in every `slow` responses; 0 means that it never pauses. */
  readonly slow: number;
}

/** A fault of a host, a disk or the network. */
export type FaultSpec =
  | { readonly kind: "crash"; readonly how: CrashKind; readonly downMs: number }
  | { readonly kind: "cutAfter"; readonly operations: number }
  | { readonly kind: "ioError"; readonly operations: number }
  | { readonly kind: "pause"; readonly forMs: number }
  | ({ readonly kind: "slowDisk"; readonly forMs: number } & Slowdown)
  | { readonly kind: "slowCpu"; readonly turnMs: number; readonly forMs: number }
  | { readonly kind: "fullDisk"; readonly forMs: number }
  | { readonly kind: "damagedSegments"; readonly how: SegmentDamage; readonly forMs: number }
  | { readonly kind: "jump"; readonly byMs: number }
  /** Replaces the host's drives and removes its member. With `stays`, the host rejoins as a new member. */
  | { readonly kind: "place"; readonly stays: boolean; readonly asLearner: boolean }
  /** Flips a bit of the host's stored data, then replaces its drives and its member, as the `place` fault does. */
  | { readonly kind: "damage"; readonly asLearner: boolean }
  /**
   * Proposes a membership change that changes nothing: a member's own peer URL, or the removal of an unknown member.
   */
  | { readonly kind: "idleChange"; readonly change: "update" | "removeUnknown" }
  | { readonly kind: "moveLeader"; readonly to: number }
  /** Cuts the given directed links between hosts. */
  | { readonly kind: "partition"; readonly links: readonly (readonly [number, number])[]; readonly forMs: number }
  /** Cuts the links from the host, to it, or both. */
  | { readonly kind: "isolate"; readonly direction: "out" | "in" | "both"; readonly forMs: number }
  | { readonly kind: "weather"; readonly weather: Weather; readonly forMs: number };

/**
 * A moment at which a fault does the most harm: a member sends a certain message, begins a certain disk operation, or
 * is in a certain state at the end of an event.
 */
export type Moment =
  | HostState
  | "heartbeat"
  | "campaign"
  | "vote"
  | "firstAppend"
  | "transfer"
  | "acknowledgement"
  | "read"
  | "changeSent"
  | "changeApplied"
  | "checkpointSent"
  | "snapshotSent"
  | "snapshotReceived"
  | "snapshotInstalling"
  | "snapshotSaved"
  | "walWrite"
  | "walCut"
  | "walRead"
  | "walOpen";

/** A fault or a request that strikes the host at which an aim's moment has come. */
export interface Strike {
  readonly what: FaultSpec | CallSpec;
  /**
   * The delay after the moment. Without one, the strike runs inside the member's event, so it may only change what the
   * disk, the clock or the network does next.
   */
  readonly afterMs?: number;
  /** Whether it strikes the host of the aim's step instead. */
  readonly isElsewhere?: boolean;
}

/** A step that waits for a moment, passes over its first `skip` occurrences, and then strikes. */
export interface AimSpec {
  readonly kind: "aim";
  readonly moment: Moment;
  readonly skip: number;
  readonly strikes: readonly Strike[];
}

/**
 * A network fault between members and the witness, or setting or removing the witness. `lossShare` is in thousandths.
 */
export type WitnessSpec =
  | { readonly kind: "witnessCut"; readonly hosts: readonly number[]; readonly forMs: number }
  | { readonly kind: "witnessWeather"; readonly lossShare: number; readonly delayMs: number; readonly forMs: number }
  | { readonly kind: "witnessSet" | "witnessRemove" };

/** A step that requests a progress notification on every open watch of its host. */
export interface ProgressSpec {
  readonly kind: "progress";
}

/** One step of a schedule, and its time. */
export interface Step {
  readonly atMs: number;
  /** The step's position in the original schedule, which still identifies it after the schedule is minimized. */
  readonly number: number;
  /** The index of the host that the step acts on. */
  readonly host: number;
  readonly what: CallSpec | WatchSpec | FaultSpec | AimSpec | ProgressSpec | V2Spec | AuthSpec | WitnessSpec;
}

/**
 * The plan for a `--force-new-cluster` restart: the surviving host, how its process ends, and how long it is
 * partitioned first.
 */
export interface ForcedStartPlan {
  readonly survivor: number;
  readonly how: CrashKind;
  /** Time for which the survivor is partitioned before the other hosts are lost; 0 means that it stays connected. */
  readonly cutMs: number;
  /** The time between sending the last writes and the loss of the other hosts. */
  readonly lastMs: number;
}

/** A simulation schedule: the cluster's settings, and the steps to run. */
export interface Plan {
  readonly seed: number;
  readonly hosts: number;
  /** The number of hosts that bootstrap the cluster. The others wait to be added. */
  readonly bootstrapMembers: number;
  readonly durationMs: number;
  readonly snapshotCount: number;
  /** The sizes and intervals in which the members differ from `memberOptions`. */
  readonly tuning: Settings;
  readonly memoryLimitBytes: number | undefined;
  /**
   * Whether members treat each other as Go members in two respects: they forward plain proposals, and send bbolt
   * snapshots.
   */
  readonly usesEtcdFormats: boolean;
  /** The percentage of writes that carry a request ID, and are sent to several members. */
  readonly requestIdPercent: number;
  readonly releases: ReleaseMix;
  /** Whether members shorten the wait for their first election (`--initial-election-tick-advance`). */
  readonly tickAdvance: boolean;
  /** Whether members use pre-vote, which is off by default in 3.4. */
  readonly preVote: boolean;
  /** The `--force-new-cluster` restart with which the schedule ends, if any. */
  readonly forcedStart: ForcedStartPlan | undefined;
  /** Whether the log is replicated through a journal in a database instead of Raft. */
  readonly journal?: boolean;
  /** Whether the cluster has a witness. */
  readonly witness?: boolean;
  /**
   * Whether the schedule skips its last phases: the graceful restart of all members, and any restart with
   * `--force-new-cluster`.
   */
  readonly endsEarly?: boolean;
  /** Which release's v2 API the members serve. */
  readonly v2Dialect: V2Dialect;
  readonly steps: readonly Step[];
}
