/**
 * Opens the replicated state from the backend. Each component loads its own buckets, and then the components are
 * linked: keys to their leases, and writes to watchers.
 */

import { KeyValue } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import type { Backend } from "../../ports/index.ts";
import { Alarms } from "../../state/alarm/index.ts";
import { type CoreState, Extensions, StateMachine } from "../../state/apply/index.ts";
import { openAuth, reloadAuth } from "../../state/auth/index.ts";
import { Lessor, minLeaseTtl } from "../../state/lease/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { MvccStore, type StoreOptions } from "../../state/mvcc/index.ts";
import { WatchHub } from "../../state/mvcc/watch/index.ts";
import { declareQuotaMetrics, QuotaStore } from "../../state/quota/index.ts";
import { declareV2Metrics, V2Store } from "../../state/v2/index.ts";
import { createLeaderHint } from "../election/leader-hint.ts";
import { electionTicks, type LocalPorts, type MemberOptions } from "../member-options.ts";
import type { Identity } from "./stored-log.ts";

/** The replicated state, opened and consistent. */
export interface MemberState extends CoreState {
  readonly extensions: Extensions;
  readonly machine: StateMachine;
}

/** The backend to load the state from, and the values for watch response headers. */
export interface StateSource {
  readonly backend: Backend;
  readonly identity: Identity;
  /** The membership, loaded from the same backend. Default: the stored members. */
  readonly membership?: Membership;
  /** Settings of the multi-version store, in addition to those of the member. */
  readonly storeOptions?: StoreOptions;
  /** Returns the current Raft term, for watch response headers. */
  term(): number;
  /** Returns the current leader for watch response headers, or 0n if there is none. */
  leaderId?(): bigint;
}

/** The ports needed to open the replicated state. */
export type StatePorts = Pick<LocalPorts, "clock" | "random" | "log" | "metrics" | "passwords" | "extensions">;

/** The settings needed to open the replicated state. */
export type StateOptions = Pick<
  MemberOptions,
  | "heartbeatMs"
  | "electionMs"
  | "compactionSleepMs"
  | "compactionBatchLimit"
  | "applySliceKeys"
  | "leaseCheckpointMs"
  | "maxRequestBytes"
  | "watchProgressNotifyIntervalMs"
  | "authTokenTtlSeconds"
  | "version"
>;

/** Opens all components of the state. Throws if the stored state cannot be read. */
export function openState(ports: StatePorts, options: StateOptions, source: StateSource): MemberState {
  const { backend } = source;
  const { clock, log, metrics } = ports;
  const store = MvccStore.open(
    { backend, clock, log, metrics },
    {
      compactionPauseMs: options.compactionSleepMs,
      compactionBatchMax: options.compactionBatchLimit,
      sliceKeys: options.applySliceKeys,
      ...source.storeOptions,
    },
  );

  const minTtl = minLeaseTtl({ electionTicks: electionTicks(options), tickMs: options.heartbeatMs });
  const checkpointIntervalMs = options.leaseCheckpointMs;
  const lessor = Lessor.open({ backend, clock, log, metrics, options: { minTtl, checkpointIntervalMs } });
  attachLeases(store, lessor);

  const alarms = new Alarms({ backend, metrics });
  const membership = source.membership ?? new Membership({ backend });
  const v2 = V2Store.open({ backend });
  declareV2Metrics(metrics, v2);

  const { memberId, clusterId } = source.identity;
  const leaderHint = createLeaderHint(options.version);
  const watchHub = new WatchHub({
    history: store,
    clock,
    log,
    metrics,
    headers: {
      at: (revision) => {
        const leaderId = leaderHint(source.leaderId?.() ?? 0n);
        return { clusterId, memberId, revision, raftTerm: source.term(), leaderId };
      },
    },
    options: {
      maxRequestBytes: options.maxRequestBytes,
      progressIntervalMs: options.watchProgressNotifyIntervalMs,
    },
  });

  const auth = openAuth({ ...ports, backend, leases: lessor, tokenTtlSeconds: options.authTokenTtlSeconds ?? 0 });
  const quotas = new QuotaStore({ backend, store });
  declareQuotaMetrics(metrics, quotas);

  const core = { backend, store, lessor, alarms, membership, watchHub, v2, auth, quotas, log, metrics };
  const extensions = new Extensions(ports.extensions, core);
  return { ...core, extensions, machine: new StateMachine(core, extensions) };
}

/**
 * Reloads all state after a snapshot has replaced the backend's content. Watchers resume from their current revisions.
 */
export function reloadState(state: MemberState): void {
  const { store, lessor, alarms, membership, v2, auth, extensions, watchHub } = state;
  assert(!store.isWriteSuspended, "the state is not reloaded in the middle of an entry");
  store.reload();
  lessor.reload();
  attachLeases(store, lessor);
  alarms.reload();
  membership.reload();
  v2.reload();
  reloadAuth(auth);
  extensions.reload();
  watchHub.restored();
}

/** Stops the background work of the state. The backend stays open. */
export function closeState({ watchHub, store }: MemberState): void {
  watchHub.close();
  store.close();
}

function attachLeases(store: MvccStore, lessor: Lessor): void {
  store.forEachLeased((record) => {
    const { key, lease } = KeyValue.decode(record);
    lessor.attach(lease, key);
  });
}
