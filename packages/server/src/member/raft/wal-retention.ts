/**
 * The one rule for what the WAL keeps beyond `--max-wals` and the last Raft snapshot (ADR 0041): the entries of a
 * connected follower whose catch-up makes progress, as long as the disk has room for them. If a defragmentation needs
 * the room, everything before the last Raft snapshot can go.
 */
import { assert } from "../../lib/assert.ts";
import type { Logger } from "../../ports/index.ts";
import type { Wal } from "../../storage/wal/index.ts";
import type { SpareLog } from "../replication.ts";
import type { LaggingFollower } from "./lagging-follower.ts";
import { worthwhileLogBytes } from "./log-or-snapshot.ts";

const mebibyte = 1024 * 1024;
/** Free space for the growth of the WAL and the store until the next Raft snapshot, when the rule is applied again. */
const reserveBytes = 512 * mebibyte;
/** How much a follower may hold back even if the store is small. */
const heldBytesMin = 1024 * mebibyte;

type Holder = Pick<LaggingFollower, "neededIndex" | "report">;

/** Dependencies of `WalRetention`: the WAL, its disk, and the followers. */
export interface WalRetentionParts {
  readonly wal: Pick<Wal, "release" | "releasableBytes">;
  readonly log: Logger;
  followers(): Iterable<Holder>;
  /** Returns the free space on the WAL's file system. */
  freeBytes(): Promise<number>;
  storeBytes(): number;
  /** The index of the snapshot from which the member has started. */
  readonly snapshotIndex: number;
}

/** Removes the WAL segments that neither a restart nor a follower needs. */
export class WalRetention {
  readonly spare: SpareLog = {
    bytes: () => this.#parts.wal.releasableBytes(this.#snapshotIndex, 1),
    remove: () => this.#parts.wal.release(this.#snapshotIndex, 1),
  };
  readonly #parts: WalRetentionParts;
  #snapshotIndex: number;
  /** The index of the last snapshot, while segments before it may be held back. */
  #postponedIndex: number | undefined;

  constructor(parts: WalRetentionParts) {
    this.#parts = parts;
    this.#snapshotIndex = parts.snapshotIndex;
  }

  /** Releases the segments before a durable snapshot, except those that are held back. Rejects as `Wal.release`. */
  async release(snapshotIndex: number): Promise<void> {
    assert(snapshotIndex >= this.#snapshotIndex, "snapshots only move forward");
    this.#snapshotIndex = snapshotIndex;

    let index = snapshotIndex;
    for (const follower of this.#parts.followers()) {
      const { neededIndex = snapshotIndex } = follower;
      if (neededIndex >= index) continue;

      const obstacle = await this.#obstacleTo(neededIndex, snapshotIndex);
      if (obstacle === undefined) index = neededIndex;
      else follower.report(obstacle);
    }

    assert(index <= snapshotIndex, "the WAL keeps the entries after the last snapshot");
    this.#postponedIndex = index < snapshotIndex ? snapshotIndex : undefined;
    await this.#parts.wal.release(index);
  }

  /** Releases the held segments once no follower needs them, because the next snapshot may be far off. */
  tick(): void {
    const { wal, log, followers } = this.#parts;
    const index = this.#postponedIndex;
    if (index === undefined || [...followers()].some(({ neededIndex = index }) => neededIndex < index)) return;

    this.#postponedIndex = undefined;
    wal.release(index).catch((error: unknown) => log.warn("failed to remove WAL segments", { error: String(error) }));
  }

  async #obstacleTo(neededIndex: number, snapshotIndex: number): Promise<string | undefined> {
    const { wal, freeBytes, storeBytes } = this.#parts;
    const heldBytes = (await wal.releasableBytes(snapshotIndex)) - (await wal.releasableBytes(neededIndex));
    if (heldBytes <= 0) return undefined;

    if (heldBytes > Math.max(heldBytesMin, worthwhileLogBytes(storeBytes())))
      return "the entries that it lacks have outgrown the store; check its disk and network, or reduce the writes";

    // Leave as much space as is held, because other programs may share the disk.
    const hasRoom = (await freeBytes().catch(() => 0)) >= Math.max(reserveBytes, heldBytes);
    return hasRoom ? undefined : "the leader's disk has no room for the entries that it lacks; free space there";
  }
}
