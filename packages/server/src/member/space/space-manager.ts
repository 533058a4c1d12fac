/** Checks the store's disk space once a second: the quota warning, automatic defragmentation and disarming NOSPACE. */

import type { Timer } from "../../ports/index.ts";
import type { MemberCore } from "../member-core.ts";
import { memberPaths } from "../member-paths.ts";
import { AutoDefrag, type DefragObstacle } from "./auto-defrag.ts";
import { AutoDisarm } from "./auto-disarm.ts";
import { CompactionGrace } from "./compaction-grace.ts";
import { type PrefixSize, QuotaWarning } from "./quota-warning.ts";
import { type PeerSpace, requestSpaceReport, type SpaceReport } from "./space-report.ts";

const checkMs = 1_000;
/**
 * The fraction of the quota below which NOSPACE is cleared. It is below 1 because a rejected write leaves the store
 * just under quota.
 */
const roomShare = 0.95;
/** The free disk space below which the free pages of a large store file also count against the quota. */
const lowDiskBytes = 128 * 1024 * 1024;

/** The state of this member's disk space, for display. */
export interface SpaceState {
  /** The bytes that count against the quota. */
  readonly usedBytes: number;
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
  #runningCount = 0;
  #timer: Timer | undefined;

  constructor(core: MemberCore) {
    const { ports, options, state, lifetime } = core.local;
    const { usage } = core.local.backendQuota;
    this.#core = core;

    const shared = { ...ports, quotaBytes: options.quotaBackendBytes, requestPeers: () => this.#requestPeers() };
    this.#warning = new QuotaWarning(core.local);
    this.#grace = new CompactionGrace({ ...shared, usage, isCompacting: () => state.store.isCompacting });

    this.#defrag = new AutoDefrag({
      ...shared,
      sizes: () => ({ sizeBytes: state.backend.sizeBytes, sizeInUseBytes: state.backend.sizeInUseBytes }),
      isRead: () => (state.backend.openViews ?? 0) > 0,
      freeDiskBytes: () => this.#freeDiskBytes(),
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
      hasRoom: usage.bytes < roomShare * (options.quotaBackendBytes ?? Number.POSITIVE_INFINITY),
    };
  }

  /** The current disk space state, for the dashboard. */
  get state(): SpaceState {
    return {
      usedBytes: this.#core.local.backendQuota.usage.bytes,
      isNearQuota: this.#warning.isActive,
      largestPrefixes: this.#warning.largest,
      isDefragmenting: this.#runningCount > 0,
      defragObstacle: this.#defrag.obstacle,
    };
  }

  /** Starts the periodic checks. They stop automatically when the member fails. */
  start(): void {
    const { ports, options, lifetime } = this.#core.local;
    this.#timer = ports.clock.setTimer(checkMs, () => {
      if (lifetime.isOver) return;

      this.start();
      void this.#checkDisk();
      void this.#warning.check();
      if (options.autoDefrag === true && this.#runningCount === 0) void this.#defrag.check();
      if (options.autoDisarmNospace === true) void this.#disarm.check(this.report);
    });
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
      await commitScheduler.commit();
      await state.backend.defragment();
    } finally {
      this.#runningCount--;
      counters.defragInflight.dec();
      counters.defragSeconds.observe((ports.clock.nowMs() - startedMs) / 1000);
    }
  }

  /**
   * Counts free pages against the quota when disk space is low: an open snapshot blocks their reuse, so the file could
   * fill the disk.
   */
  async #checkDisk(): Promise<void> {
    const { usage } = this.#core.local.backendQuota;
    const { options } = this.#core.local;
    const isLarge = this.#core.state.backend.sizeBytes > (options.quotaBackendBytes ?? Number.POSITIVE_INFINITY) / 2;
    usage.countsFreePages = isLarge && (await this.#freeDiskBytes().catch(() => lowDiskBytes)) < lowDiskBytes;
  }

  #freeDiskBytes(): Promise<number> {
    const { ports, options } = this.#core.local;
    return ports.disk.freeBytes(memberPaths(options).member);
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
