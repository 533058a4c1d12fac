/**
 * Data directories on this machine's disk: made of a snapshot, or tidied.
 */
import type { BoltFile } from "@etcd-ts/bbolt";
import { LmdbBackend, NodeClock, NodeDisk, NodeRandom } from "../../adapters/index.ts";
import { readDatabase } from "../../bolt/index.ts";
import { waitMs } from "../../lib/wait.ts";
import { backUpV2, memberPaths, type RestoreOptions, refuseIncomplete, restoreMember } from "../../member/index.ts";
import { DiskError, diskErrorCodes, type Logger, type Metrics, silentLogger } from "../../ports/index.ts";

const unread = { inc() {}, dec() {}, set() {}, observe() {} };
/** Takes the figures of a short tool, which nobody reads. */
export const unreadMetrics: Metrics = {
  counter: () => unread,
  gauge: () => unread,
  gaugeOf() {},
  counterOf() {},
  declareLater() {},
  histogram: () => unread,
};

/** Ids of a restored member and of its cluster. */
export type RestoredMember = Awaited<ReturnType<typeof restoreMember>>;

/** Makes the data directory of a member of a new cluster that begins with the content of a database file. */
export function restoreDirectory(
  file: BoltFile,
  options: RestoreOptions,
  log: Logger = silentLogger,
): Promise<RestoredMember> {
  const ports = { clock: new NodeClock(), disk: new NodeDisk(), log, metrics: unreadMetrics };
  const openBackend = (path: string) => LmdbBackend.open(path);
  return restoreMember({ ...ports, openBackend }, options, readDatabase(file));
}

/** A directory, and the place of its log when that is elsewhere. */
export interface DirectoryPaths {
  readonly dataDir: string;
  readonly walDir: string | undefined;
}

/**
 * Copies the part of a stopped member that API 2 has into a directory that `--force-new-cluster` starts from. Beside it lies a database
 * file that says how far the copy goes, which Go's etcd asks for.
 */
export async function backUpDirectory(from: DirectoryPaths, to: DirectoryPaths): Promise<void> {
  const disk = new NodeDisk();
  const ports = { clock: new NodeClock(), disk, random: new NodeRandom(), log: silentLogger, metrics: unreadMetrics };
  await backUpV2(ports, { from, to });
}

/** How often a lock is tried that a running member has. */
const lockPauseMs = 200;

/** Lets `use` work on the directory of a member that does not run. Rejects when it still runs after `timeoutMs`; 0 waits for ever. */
export async function whileStopped<T>(
  dataDir: string,
  timeoutMs: number,
  use: (disk: NodeDisk) => Promise<T>,
): Promise<T> {
  const clock = new NodeClock();
  const disk = new NodeDisk();
  const endMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : clock.nowMs() + timeoutMs;
  for (;;) {
    try {
      const lock = await disk.lockDirectory(dataDir);
      try {
        await refuseIncomplete(disk, dataDir);
        return await use(disk);
      } finally {
        await lock.release();
      }
    } catch (error) {
      const isLocked = error instanceof DiskError && error.code === diskErrorCodes.locked;
      if (!isLocked) throw error;
      if (clock.nowMs() >= endMs) throw new Error("timeout: another process uses the data directory");
      await waitMs(clock, lockPauseMs);
    }
  }
}

/** Gives the free space of a member's store back to the disk. Rejects when the member still runs after `timeoutMs`; 0 waits for ever. */
export async function defragmentDirectory(dataDir: string, timeoutMs: number): Promise<void> {
  await whileStopped(dataDir, timeoutMs, async () => {
    const backend = LmdbBackend.open(memberPaths({ dataDir, walDir: undefined }).store);
    await backend.defragment();
    await backend.close();
  });
}
