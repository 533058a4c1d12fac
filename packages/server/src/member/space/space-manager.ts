/**
 * Carries out the decisions of `space-policy.ts`. It decides again after writes, which can fill a small quota within
 * a tick. The disk, the quota warning and the NOSPACE alarm are checked once a second.
 */

import { AlarmType } from "@etcd-ts/proto";
import type { Timer } from "../../ports/index.ts";
import type { AutoCompactor } from "../leader/auto-compactor.ts";
import type { MemberCore } from "../member-core.ts";
import type { SpareLog } from "../replication.ts";
import { fullShare } from "../requests/backend-quota.ts";
import { AutoDefrag, type DefragObstacle } from "./auto-defrag.ts";
import { AutoDisarm } from "./auto-disarm.ts";
import { CompactionGrace } from "./compaction-grace.ts";
import { EarlyCompaction, limitFlags } from "./early-compaction.ts";
import type { ResourceUse } from "./history-excess.ts";
import { type PrefixSize, QuotaWarning } from "./quota-warning.ts";
import { decideSpace, type SpaceCause, type SpaceDecision, type SpaceFigures } from "./space-policy.ts";
import { type PeerSpace, requestSpaceReport, type SpaceReport } from "./space-report.ts";
import { StoreMeter } from "./store-meter.ts";

const checkMs = 1_000;
/** The largest fraction of the quota by which writes may exceed it during a compaction or a defragmentation. */
const overdraftShare = 0.25;
/** The change of size, as a fraction of the quota, that is decided on at once. Every batch would cost 5 % of CPU. */
const growthShareMin = 1 / 4096;

/** The state of this member's disk space, for display. */
export interface SpaceState {
  /** The bytes that count against the quota. */
  readonly usedBytes: number;
  /** An estimate of the part of `usedBytes` that is history. */
  readonly historyBytes: number;
  readonly cause: SpaceCause;
  readonly isNearQuota: boolean;
  readonly largestPrefixes: readonly PrefixSize[];
  readonly isDefragmenting: boolean;
  readonly defragObstacle: DefragObstacle | undefined;
}

/** Runs the periodic checks of disk space, and every defragmentation of this member. */
export class SpaceManager {
  readonly #core: MemberCore;
  readonly #warning: QuotaWarning;
  readonly #defrag: AutoDefrag;
  readonly #disarm: AutoDisarm;
  readonly #grace: CompactionGrace;
  readonly #early: EarlyCompaction;
  readonly #meter: StoreMeter;
  readonly #compactor: AutoCompactor;
  readonly #spareLog: SpareLog | undefined;
  /** The history that the running compaction is freeing. */
  #freeingBytes = 0;
  #runningCount = 0;
  /** The facts that log entries can change, as of the last decision. */
  #decidedOn = { usedBytes: 0, compactRevision: 0, hasOwnAlarm: false };
  #timer: Timer | undefined;
  /** Lets compactions go on; set only while they wait for a reader. */
  #releaseCompaction: (() => void) | undefined;

  constructor(core: MemberCore, { compactor, spareLog }: { compactor: AutoCompactor; spareLog: SpareLog | undefined }) {
    const { ports, options, state, lifetime } = core.local;
    const { usage } = core.local.backendQuota;
    this.#core = core;
    this.#compactor = compactor;
    this.#early = new EarlyCompaction(core);
    this.#spareLog = spareLog;
    this.#meter = new StoreMeter(core, spareLog);
    core.local.events.entriesApplied.subscribe(() => this.#checkIfChanged());

    const shared = { ...ports, quotaBytes: options.quotaBackendBytes, requestPeers: () => this.#requestPeers() };
    this.#warning = new QuotaWarning(core.local);
    const isCompacting = () => state.store.isCompacting;
    this.#grace = new CompactionGrace({ ...shared, usage, isCompacting });

    this.#defrag = new AutoDefrag({
      ...shared,
      sizes: () => ({ sizeBytes: state.backend.sizeBytes, sizeInUseBytes: state.backend.sizeInUseBytes }),
      isCompacting,
      isAlarmed: () => state.alarms.isActive(AlarmType.NOSPACE),
      rank: () => state.membership.members.findIndex(({ id }) => id === core.local.memberId),
      isStopped: () => lifetime.isOver,
      defragment: () => this.#grace.during(() => this.defragment()),
    });

    this.#disarm = new AutoDisarm(core, shared.requestPeers);
    const name = "etcd_server_quota_backend";
    ports.metrics.gaugeOf({ name: `${name}_used_bytes`, help: "Bytes that count against the quota." }, () =>
      lifetime.isOver ? 0 : usage.bytes,
    );
    ports.metrics.gaugeOf({ name: `${name}_warning`, help: "1 while the store is at 80 % of the quota." }, () =>
      Number(this.#warning.isActive),
    );
  }

  /** The disk space report that this member serves to its peers. */
  get report(): SpaceReport {
    const { usage } = this.#core.local.backendQuota;
    const { options } = this.#core.local;
    return {
      isDefragmenting: this.#defrag.isClaimed || this.#runningCount > 0,
      hasRoom: usage.bytes < fullShare * (options.quotaBackendBytes ?? Number.POSITIVE_INFINITY),
    };
  }

  /** The current disk space state, for the dashboard and `doctor`. */
  get state(): SpaceState {
    const figures = this.#measure();
    return {
      historyBytes: figures.historyBytes,
      cause: decideSpace(figures).cause,
      usedBytes: this.#core.local.backendQuota.usage.bytes,
      isNearQuota: this.#warning.isActive,
      largestPrefixes: this.#warning.largest,
      isDefragmenting: this.#runningCount > 0,
      defragObstacle: this.#defrag.obstacle,
    };
  }

  /** The flag whose limit has made this member discard history that the retention would still keep, if there is one. */
  get retentionLimitedBy(): string | undefined {
    const { last } = this.#early;
    const { retainedRevision = Number.POSITIVE_INFINITY } = this.#compactor;
    return last !== undefined && last.revision > retainedRevision ? limitFlags[last.resource] : undefined;
  }

  /** Starts the periodic checks. They stop automatically when the member fails. */
  start(): void {
    const { ports, options, lifetime } = this.#core.local;
    this.#timer = ports.clock.setTimer(checkMs, () => {
      if (lifetime.isOver) return;

      this.start();
      const { cause, neededDiskBytes } = decideSpace(this.#measure());
      void this.#meter.pollDisk(neededDiskBytes).then(() => this.#checkStore());
      void this.#warning.check(cause);
      if (cause !== "reader") void this.#disarm.checkOwn(this.report);
      if (options.autoDisarmNospace === true) void this.#disarm.check(this.report);
    });
  }

  tick(): void {
    if (this.#core.local.lifetime.isOver) return;

    // The WAL frees hundreds of megabytes at once, so a figure that is a second old could end a download for nothing.
    const figures = this.#measure();
    if (figures.pinnedBytes > 0) void this.#meter.pollDisk(decideSpace(figures).neededDiskBytes);

    this.#decide(figures);
  }

  /** With `--early-compaction`, starts or hurries a compaction if memory is short. */
  fitHistory(memory: Pick<ResourceUse, "usedBytes" | "limitBytes">): void {
    const { lifetime, options } = this.#core.local;
    if (options.earlyCompaction === true && !lifetime.isOver) this.#early.fit(memory);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Defragments the store now, and resolves when the new file has replaced the old one. */
  async defragment(): Promise<void> {
    const { ports, state, commitScheduler, counters } = this.#core.local;
    const startedMs = ports.clock.nowMs();
    this.#runningCount++;
    counters.defragInflight.inc();

    try {
      // The copy would hold up the compaction that a full store is waiting for.
      const isFull = !this.report.hasRoom || this.#measure().isAlarmed;
      if (state.store.isCompacting && isFull) await state.store.hurryCompaction();
      await commitScheduler.commit();
      await this.#makeRoom();
      await state.backend.defragment();
    } finally {
      this.#runningCount--;
      counters.defragInflight.dec();
      counters.defragSeconds.observe((ports.clock.nowMs() - startedMs) / 1000);
    }
  }

  /** Removes the spare WAL segments if a defragmentation fits only without them. */
  async #makeRoom(): Promise<void> {
    const { neededDiskBytes } = decideSpace(this.#measure());
    await this.#meter.pollDisk(neededDiskBytes);
    if (this.#core.local.lifetime.isOver) return;

    const { freeDiskBytes, spareWalBytes } = this.#measure();
    if (freeDiskBytes >= neededDiskBytes || freeDiskBytes + spareWalBytes < neededDiskBytes) return;

    const fields = { "wal-bytes": spareWalBytes, "needed-bytes": neededDiskBytes };
    this.#core.local.ports.log.warn("removing old WAL segments to make room for a defragmentation", fields);
    await this.#spareLog?.remove();
  }

  #measure(): SpaceFigures {
    const { options, services } = this.#core.local;
    // A defragmentation would erase the evidence from which a restart derives that the alarm is to be disarmed.
    const isDisarming = this.#disarm.isForFreePages === true && this.report.hasRoom;
    return {
      ...this.#meter.measure(),
      isDefragmenting: this.#runningCount > 0,
      mayCompact: options.earlyCompaction === true && !services.isReadOnly,
      mayDefragment: options.autoDefrag === true && !this.#defrag.isBackingOff && !isDisarming,
    };
  }

  #checkIfChanged(): void {
    const { backendQuota, state, lifetime } = this.#core.local;
    if (lifetime.isOver) return;

    const { usedBytes, compactRevision, hasOwnAlarm } = this.#decidedOn;
    const hasChanged =
      Math.abs(backendQuota.usage.inUseBytes - usedBytes) >= growthShareMin * (backendQuota.quotaBytes ?? Infinity);
    if (hasChanged || state.store.compactRevision !== compactRevision || this.#disarm.hasOwnAlarm !== hasOwnAlarm)
      this.#decide(this.#measure());
  }

  #checkStore(): void {
    if (!this.#core.local.lifetime.isOver) this.#decide(this.#measure());
  }

  #decide(figures: SpaceFigures): void {
    const { backendQuota, state } = this.#core.local;
    const { hasOwnAlarm } = this.#disarm;
    this.#decidedOn = { usedBytes: figures.usedBytes, compactRevision: state.store.compactRevision, hasOwnAlarm };

    const decision = decideSpace(figures);
    backendQuota.usage.countsFreePages = decision.countsFreePages;
    this.#holdCompaction(decision.holdsCompaction);
    this.#disarm.observe(figures);
    this.#carryOut(decision, figures);

    // Under this member's alarm, the writes that an overdraft admits would only fill the log, and then be refused.
    const overdraftBytes = decision.countsFreePages ? 0 : this.#overdraftBytes(figures);
    backendQuota.overdraftBytes = hasOwnAlarm ? 0 : overdraftBytes;
  }

  /** A compaction waits for every read of a revision that it would discard, so a pin below all revisions holds it. */
  #holdCompaction(isHeld: boolean): void {
    if (isHeld) this.#releaseCompaction ??= this.#core.state.store.pin(0);
    else {
      this.#releaseCompaction?.();
      this.#releaseCompaction = undefined;
    }
  }

  #carryOut(decision: SpaceDecision, { quotaBytes, pinnedBytes }: SpaceFigures): void {
    const { local, requests, state } = this.#core;
    const { action } = decision;
    if (this.#runningCount === 0)
      void this.#defrag.check(action.kind === "defragment" ? { ...decision, ...action } : undefined);

    switch (action.kind) {
      case "defragment":
      case "nothing":
        return;
      case "compact":
        return this.#early.start({ ...action, resource: "store", limitBytes: quotaBytes }, action.share);
      case "hurry":
        return void state.store.hurryCompaction();
      case "refuse":
        // The alarm also stops the writes that arrive through other members. A replica must apply all of its primary's.
        return void (local.services.isReadOnly || requests.admits(1));
      case "endReader":
        if (!local.stateReader.endOldestDownload(new Error("the download was too slow for the member's disk"))) return;
        return local.ports.log.warn("ended a download of the store, because the disk is nearly full", {
          "pinned-bytes": pinnedBytes,
        });
    }
  }

  /**
   * Returns how far writes may exceed the quota now. A compaction or a defragmentation takes a while to free space, and
   * members differ in that. Without the overdraft, clients that retry would raise the alarm again right after it was
   * disarmed.
   */
  #overdraftBytes({ quotaBytes, historyBytes, sparseBytes, isCompacting }: SpaceFigures): number {
    // The history leaves the index before its records are deleted, so keep the highest estimate.
    this.#freeingBytes = isCompacting || this.#early.isRunning ? Math.max(this.#freeingBytes, historyBytes) : 0;

    const repackingBytes = this.#defrag.isClaimed || this.#runningCount > 0 ? sparseBytes : 0;
    return Math.min(this.#freeingBytes + repackingBytes, overdraftShare * quotaBytes);
  }

  /** Requests the peers' space reports. Returns none if there is no peer network; each member then decides alone. */
  async #requestPeers(): Promise<PeerSpace[]> {
    const { network } = this.#core.log;
    const { state, clusterId } = this.#core.local;
    const request = network.request?.bind(network);
    if (request === undefined) return [];

    const others = state.membership.members.filter(({ id }) => id !== this.#core.local.memberId);
    return Promise.all(
      others.map(({ id }) => requestSpaceReport({ clusterId, memberId: id, send: (sent) => request(id, sent) })),
    );
  }
}
