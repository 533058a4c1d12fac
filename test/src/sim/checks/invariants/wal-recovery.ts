/**
 * Checks that a WAL would recover from a power failure at this moment, by opening a copy that has lost some of its
 * unsynced sectors. A schedule has a few real power failures, and most of them meet no write in progress.
 */
import {
  type DurableLog,
  DurableWal,
  FakeClock,
  type FakeDisk,
  unreadMetrics,
  Wal,
  WalCorruptionError,
} from "@etcd-ts/server/testing";
import { bugReportingLogger } from "../bugs.ts";

/** Resolves with what is wrong once the WAL in `dir` of `copy` has been opened. `durable` is what it must keep. */
export async function faultOfRecovery(copy: FakeDisk, dir: string, durable: DurableLog): Promise<string | undefined> {
  const deps = { disk: copy, clock: new FakeClock(), metrics: unreadMetrics, log: bugReportingLogger(() => {}) };
  // A start need not read the segments before its snapshot, so a flipped bit there does not stop it.
  const snapshots = await Wal.validSnapshots(deps, { dir }).catch((error: unknown) => {
    if (!(error instanceof WalCorruptionError)) throw error;
    return [durable.snapshot];
  });
  const snapshot = snapshots.at(-1) ?? { index: 0, term: 0 };
  const { wal, hardState, entries } = await Wal.open(deps, { dir, snapshot });
  await wal.close();

  const { term, commit } = durable.hardState;
  if (hardState.term < term || hardState.commit < commit) return "lose its durable term or commit index";

  const wrong = entries.find(
    (entry) => entry.term < snapshot.term || (entry.index <= commit && !durable.holds(entry.index, entry.term)),
  );
  if (wrong !== undefined) return `replay entry ${wrong.index} of term ${wrong.term}, which was replaced`;

  // Only an entry of another term may take the place of a durable one and its successors.
  const lastIndex = snapshot.index + entries.length;
  const isOverwritten = entries.some(({ index, term }) => (durable.termAt(index) ?? term) !== term);
  if (snapshot.index === durable.snapshot.index && lastIndex < durable.last.index && !isOverwritten)
    return `lose its durable entry ${lastIndex + 1}`;

  const reader = new DurableWal(copy, dir);
  reader.read();
  return hasBytesAfter(copy, dir, reader.end) ? "keep a torn write" : undefined;
}

/**
 * Returns whether a segment has data after its last record, where later records could make it readable again. After a
 * failed sync, a start cannot see such data, so it does not count.
 */
export function hasBytesAfter(disk: FakeDisk, dir: string, { name, offset }: DurableWal["end"]): boolean {
  const file = disk.nodeAt(`${dir}/${name}`);
  if (file?.kind !== "file" || file.hasFailedSync) return false;

  const rest = new Uint8Array(Math.max(0, file.sizeBytes - offset));
  file.readDurable(rest, offset);
  return Buffer.compare(rest, new Uint8Array(rest.length)) !== 0;
}
