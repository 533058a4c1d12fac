/**
 * Checks that a WAL which has lost synced records would be refused, by opening damaged copies. A schedule damages few
 * real WALs, because their members must then be replaced.
 */
import {
  FakeClock,
  FakeDisk,
  type SeededRandom,
  unreadMetrics,
  Wal,
  WalCorruptionError,
} from "@etcd-ts/server/testing";
import { bugReportingLogger } from "../bugs.ts";

/** The files of a WAL by name, and the position in its last segment up to which the sync mark covers it. */
export interface SyncedWal {
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly markedSegment: string;
  readonly markedBytes: number;
}

type Files = Map<string, Uint8Array>;
type Damage = (files: Files, at: { readonly segment: string; readonly offset: number }) => void;

const dir = "/wal";

const damages: Readonly<Record<string, Damage>> = {
  "a flipped bit": (files, { segment, offset }) => {
    const bytes = files.get(segment)!.slice();
    bytes[offset]! ^= 1 << (offset % 7);
    files.set(segment, bytes);
  },
  "a zeroed end": (files, { segment, offset }) => files.set(segment, files.get(segment)!.slice().fill(0, offset)),
  "a zeroed sector": (files, { segment, offset }) => {
    const start = offset - (offset % 512);
    const bytes = files.get(segment)!.slice();
    files.set(segment, bytes.fill(0, start, start + 512));
  },
  "a truncation": (files, { segment, offset }) => files.set(segment, files.get(segment)!.subarray(0, offset)),
  "a missing segment": (files, { segment }) => files.delete(segment),
};

/** Damages a copy of a WAL in each way. Resolves with the first damage after which it opens with less content. */
export async function overlookedDamage(wal: SyncedWal, random: SeededRandom): Promise<string | undefined> {
  const { markedSegment, markedBytes } = wal;

  // The records after the mark may be lost without notice.
  const files = new Map(wal.files).set(markedSegment, wal.files.get(markedSegment)!.slice().fill(0, markedBytes));
  const intact = await contentOf(files, random);
  // The schedule has flipped a bit in a segment that the member no longer reads.
  if (intact === undefined) return undefined;

  const segments = [...files.keys()].filter((name) => name.endsWith(".wal") && name <= markedSegment).sort();

  for (const [name, damage] of Object.entries(damages)) {
    const segment = segments.at(-1 - random.below(Math.min(3, segments.length)))!;
    const syncedBytes = segment === markedSegment ? markedBytes : files.get(segment)!.length;
    const offset = random.below(syncedBytes);

    const damaged = new Map(files);
    damage(damaged, { segment, offset });
    const content = await contentOf(damaged, random);
    if (content !== undefined && content !== intact) return `${name} at byte ${offset} of ${segment}`;
  }
  return undefined;
}

/** Opens a WAL from its last snapshot. Resolves with what it would replay, or with undefined if it is refused. */
async function contentOf(files: Files, random: SeededRandom): Promise<string | undefined> {
  const disk = new FakeDisk({ random, traced: false });
  for (const [name, bytes] of files) disk.place(`${dir}/${name}`, bytes);
  const deps = { disk, clock: new FakeClock(), metrics: unreadMetrics, log: bugReportingLogger(() => {}) };

  try {
    const snapshot = (await Wal.validSnapshots(deps, { dir })).at(-1) ?? { index: 0, term: 0 };
    const { wal, hardState, entries } = await Wal.open(deps, { dir, snapshot, segmentSizeBytes: 4_096 });
    await wal.close();

    const replayed = entries.map(({ index, term, data }) => `${index}/${term}/${Buffer.from(data).toString("hex")}`);
    return [hardState.term, hardState.vote, hardState.commit, snapshot.index, ...replayed].join();
  } catch (error) {
    if (error instanceof WalCorruptionError) return undefined;
    throw error;
  }
}
