/** Reads a WAL without locking, repairing or otherwise changing it. */
import type { raftpb, walpb } from "@etcd-ts/proto";
import type { Disk } from "../../ports/index.ts";
import { LogCollector } from "./log-collector.ts";
import { RecordReader } from "./record-reader.ts";
import { listSegments, segmentsFrom } from "./segment-name.ts";
import { readSyncMark } from "./sync-mark.ts";
import { Wal } from "./wal.ts";

/** The content of a WAL, starting at its newest committed snapshot. */
export interface InspectedWal {
  readonly metadata: Uint8Array;
  readonly snapshot: Pick<walpb.Snapshot, "index" | "term">;
  readonly hardState: raftpb.HardState;
  readonly entries: raftpb.Entry[];
  /** Whether the WAL has lost its tail: it ends before records that are known to have been fsynced. */
  readonly isEndLost: boolean;
}

/** Returns the content of the WAL in `dir`, which must exist. Rejects with `WalCorruptionError` if it is corrupt. */
export async function inspectWal(disk: Disk, dir: string): Promise<InspectedWal> {
  const { index, term } = (await Wal.validSnapshots({ disk }, { dir })).at(-1) ?? { index: 0, term: 0 };
  const names = segmentsFrom(await listSegments(disk, dir), dir, index);
  const last = names.at(-1)!;

  const collector = new LogCollector({ index, term });
  const reader = new RecordReader((type, data, at) => collector.visit(type, data, at));
  let endOffset = 0;
  for (const segment of names) {
    const file = await disk.open(`${dir}/${segment.name}`, "read");
    const end = await reader.readSegment(file, { isLast: segment === last }).finally(() => file.close());
    endOffset = end.offset;
  }
  collector.assertComplete(dir);

  const { hardState, entries } = collector;
  const metadata = collector.metadata!;
  const synced = await readSyncMark(disk, { dir, metadata });
  const isEndLost = synced !== undefined && (synced.segment.sequence - last.sequence || synced.offset - endOffset) > 0;
  return { metadata, snapshot: { index, term }, hardState, entries, isEndLost };
}
