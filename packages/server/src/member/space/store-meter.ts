/** Measures the figures on which `space-policy.ts` decides. Only the disk is polled; all others are counters. */
import { AlarmType } from "@etcd-ts/proto";
import { hasGoMember, type MemberCore } from "../member-core.ts";
import { memberPaths } from "../member-paths.ts";
import type { SpareLog } from "../replication.ts";
import { PageReuse } from "./page-reuse.ts";
import type { SpaceFigures } from "./space-policy.ts";

/** The figures that describe the store and its disk, without the member's settings and activities. */
export type StoreFigures = Omit<SpaceFigures, "isDefragmenting" | "mayCompact" | "mayDefragment">;

/** Measures one member's store, and remembers what the next measurement needs. */
export class StoreMeter {
  readonly #core: MemberCore;
  readonly #spareLog: SpareLog | undefined;
  readonly #reuse: PageReuse;
  /** The result of the last poll, and the size of the store's file at that time. */
  #disk = { freeBytes: Number.POSITIVE_INFINITY, spareWalBytes: 0, fileBytes: 0 };
  #polling: Promise<void> | undefined;
  /** The size of the file when it was last seen without a reader. */
  #unreadBytes = Number.POSITIVE_INFINITY;

  constructor(core: MemberCore, spareLog: SpareLog | undefined) {
    this.#core = core;
    this.#spareLog = spareLog;
    this.#reuse = new PageReuse(core.local.ports.clock);
  }

  /** Reads the free disk space, and the spare WAL if that is less than `neededBytes`. Never rejects. */
  pollDisk(neededBytes: number): Promise<void> {
    this.#polling ??= this.#poll(neededBytes).finally(() => {
      this.#polling = undefined;
    });
    return this.#polling;
  }

  async #poll(neededBytes: number): Promise<void> {
    const { ports, options, state } = this.#core.local;
    const fileBytes = state.backend.sizeBytes;

    const freeBytes = await ports.disk.freeBytes(memberPaths(options).member).catch(() => Number.POSITIVE_INFINITY);
    const spareWalBytes = freeBytes < neededBytes ? await this.#spareLog?.bytes().catch(() => 0) : 0;
    this.#disk = { freeBytes, spareWalBytes: spareWalBytes ?? 0, fileBytes };
  }

  /** Returns the current figures. Call it after writes, and regularly without them. */
  measure(): StoreFigures {
    const { backendQuota, state } = this.#core.local;
    const { backend, store, alarms } = state;
    const { sizes } = store;

    const usedBytes = backendQuota.usage.inUseBytes;
    const sparseBytes = Math.min(usedBytes, backend.sparseBytes ?? 0);
    this.#reuse.observe({ usedBytes, currentBytes: sizes.currentBytes }, store.compactRevision);

    const fileBytes = backend.sizeBytes;
    const freePageBytes = fileBytes - backend.sizeInUseBytes;
    const isRead = (backend.openViews ?? 0) > 0;
    if (!isRead || fileBytes < this.#unreadBytes) this.#unreadBytes = fileBytes;

    // Fast writes can take a lot of the disk between two polls.
    const growthBytes = Math.max(0, fileBytes - this.#disk.fileBytes) + (isRead ? backend.stagedBytes : 0);
    return {
      quotaBytes: backendQuota.quotaBytes ?? Number.POSITIVE_INFINITY,
      usedBytes,
      sparseBytes,
      historyBytes: sizes.historyBytesOf(usedBytes - sparseBytes),
      fileBytes,
      freePageBytes,
      pinnedBytes: Math.min(freePageBytes, fileBytes - this.#unreadBytes),
      reusedBytes: this.#reuse.expectedBytes,
      freeDiskBytes: this.#disk.freeBytes - growthBytes,
      spareWalBytes: this.#disk.spareWalBytes,
      goStore: hasGoMember(this.#core) === true ? sizes.inBolt : undefined,
      isRead,
      isCompacting: store.isCompacting,
      isAlarmed: alarms.isActive(AlarmType.NOSPACE),
      isLeader: this.#core.leader.isSelf,
    };
  }
}
