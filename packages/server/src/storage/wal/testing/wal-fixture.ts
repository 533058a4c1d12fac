/** Test helpers that create, fill and read a WAL on a fake disk. */
import type { raftpb } from "@etcd-ts/proto";
import { silentLogger } from "../../../ports/index.ts";
import {
  FakeClock,
  FakeDisk,
  type FakeDiskOptions,
  RecordedMetrics,
  SeededRandom,
} from "../../../ports/testing/index.ts";
import type { WalBatch } from "../log-writer.ts";
import { type OpenedWal, Wal, type WalDeps, type WalTuning } from "../wal.ts";

/** The directory of the test WAL on the fake disk. */
export const walDir = "member/wal";
/** Arbitrary WAL metadata for tests to compare. */
export const walMetadata: Uint8Array = Uint8Array.of(8, 1, 16, 2);

/** The fake disk, clock and metrics that a test WAL uses. */
export interface WalFakes extends WalDeps {
  readonly disk: FakeDisk;
  readonly clock: FakeClock;
  readonly metrics: RecordedMetrics;
}

/** Creates fakes whose disk has a durable `member` directory. `options` receives the clock, for use in disk hooks. */
export function walFakes(options: (clock: FakeClock) => Partial<FakeDiskOptions> = () => ({})): WalFakes {
  const clock = new FakeClock();
  const disk = new FakeDisk({ random: new SeededRandom(1), ...options(clock) });
  disk.place("member/placed", new Uint8Array(0));
  return { disk, clock, metrics: new RecordedMetrics(), log: silentLogger };
}

/** Makes an entry whose data is the text `value INDEX `, repeated to fill `sizeBytes`. */
export function entryOf(index: number, term = 1, sizeBytes = 0): raftpb.Entry {
  const text = `value ${index} `;
  const data = Uint8Array.from({ length: Math.max(text.length, sizeBytes) }, (_, i) =>
    text.charCodeAt(i % text.length),
  );
  return { type: 0, term, index, data };
}

/** Creates a new WAL in `walDir`. */
export function createWal(fakes: WalDeps, tuning: WalTuning = {}): Promise<Wal> {
  return Wal.create(fakes, { dir: walDir, metadata: walMetadata, ...tuning });
}

/** Opens the log in `walDir`. */
export function openWal(
  fakes: WalDeps,
  tuning: WalTuning & { snapshot?: { index: number; term: number } } = {},
): Promise<OpenedWal> {
  return Wal.open(fakes, { dir: walDir, ...tuning });
}

/** Appends a batch and waits until it is acknowledged. */
export function appended(wal: Wal, batch: Partial<WalBatch>): Promise<void> {
  return new Promise((resolve, reject) => {
    wal.append({ entries: [], mustSync: true, ...batch }, (error) => {
      if (error === undefined) resolve();
      else reject(error);
    });
  });
}

/** Returns the names of the existing segments. */
export async function segmentNames(disk: FakeDisk): Promise<string[]> {
  return (await disk.readdir(walDir)).filter((name) => name.endsWith(".wal"));
}
