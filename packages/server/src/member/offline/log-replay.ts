/** The loop with which every offline tool applies entries, and the state that it applies them to. */

import { type Entry, EntryType } from "@etcd-ts/raft";
import type { Backend } from "../../ports/index.ts";
import { ClusterMachine, isV2ClientWrite, withLearnerLimit } from "../../state/apply/index.ts";
import { Membership } from "../../state/membership/index.ts";
import type { StoreOptions } from "../../state/mvcc/index.ts";
import { V2Store } from "../../state/v2/index.ts";
import { writeRefused } from "../requests/refused-changes.ts";
import { type MemberState, openState, type StatePorts } from "../start/member-state.ts";
import { takeMembers } from "../start/members-in-tree.ts";
import type { StoredLog } from "../start/stored-log.ts";

/** The state that a replay changes: a whole `MemberState`, or only the membership and the v2 tree. */
export interface ReplayedState extends Pick<MemberState, "backend" | "membership" | "v2"> {
  readonly machine: Pick<ClusterMachine, "apply">;
}

/** The treatment of an entry that adds a further learner without stating the limit (see `learner-limit.ts`). */
export interface Assumption {
  /** The limit to assume. Default: 1, as for the flag. */
  readonly maxLearners?: number;
  /** Called when a client's write depends on the assumption. Without it, the replay throws. */
  readonly onDoubt?: (message: string) => void;
}

/** The options that opening a state requires. None of them affects what is stored. */
const offlineOptions = {
  heartbeatMs: 100,
  electionMs: 1000,
  compactionSleepMs: 0,
  compactionBatchLimit: 50_000,
  maxRequestBytes: 0,
  watchProgressNotifyIntervalMs: 600_000,
  version: "3.7.0",
};

/** Opens the whole state of a store on which no member runs. Compactions are deferred. Call `closeState` afterwards. */
export function openOfflineState(ports: StatePorts, backend: Backend, storeOptions: StoreOptions = {}): MemberState {
  return openState(ports, offlineOptions, {
    backend,
    identity: { memberId: 0n, clusterId: 0n },
    term: () => 0,
    storeOptions: { ...storeOptions, defersCompaction: true },
  });
}

/** Opens only the membership and the v2 tree of a store. A replay then skips the entries for all other state. */
export function openClusterState(backend: Backend): ReplayedState {
  const parts = { backend, v2: V2Store.open({ backend }), membership: new Membership({ backend }) };
  return { ...parts, machine: new ClusterMachine(parts) };
}

/** Like `openClusterState`, but first stages the content of the log's snapshot file, if any, in the empty backend. */
export async function loadSnapshotFile({ snapshot, snapshots }: StoredLog, backend: Backend): Promise<ReplayedState> {
  const state = openClusterState(backend);
  const data = snapshot && (await snapshots.readData(snapshot));
  if (data !== undefined && data.length > 0) {
    state.v2.restoreSnapshot(data);
    takeMembers(state.v2, state.membership);
  }
  return state;
}

/** Applies consecutive entries to a state on which no member runs. */
export class LogReplay {
  readonly #state: ReplayedState;
  readonly #assumption: Assumption;
  /** The index of an entry whose verdict was assumed, until that has been reported. */
  #assumedIndex: number | undefined;

  constructor(state: ReplayedState, assumption: Assumption = {}) {
    this.#state = state;
    this.#assumption = assumption;
  }

  /** Applies the next entries, and stages their changes. The caller records the applied index, and commits. */
  apply(entries: Iterable<Entry>): void {
    const { backend, machine, membership, v2 } = this.#state;

    for (const logged of entries) {
      const entry = withLearnerLimit(logged, this.#assumption.maxLearners ?? 1);
      if (entry !== logged && membership.learners.length > 0) this.#assumedIndex = entry.index;
      if (this.#assumedIndex !== undefined && isV2ClientWrite(entry)) this.#reportDoubt();

      const applied = machine.apply(entry);
      const isRefused = "outcome" in applied && applied.outcome.error !== undefined;
      if (isRefused && entry.type !== EntryType.normal) writeRefused(backend, entry.index);
    }

    v2.stage();
  }

  /** An added learner advances the v2 index, on which conditional writes and the names of in-order keys depend. */
  #reportDoubt(): void {
    const message =
      `log entry ${this.#assumedIndex} adds a further learner, and Go etcd or a release before 1.4 did not record ` +
      "whether --max-learners allowed that. v3 data is exact, but later changes to v2 keys and users may be lost";
    this.#assumedIndex = undefined;

    const { onDoubt } = this.#assumption;
    if (onDoubt === undefined) throw new Error(`${message}: let the member run for a few seconds, and try again`);
    onDoubt(message);
  }
}
