/**
 * The names of the objects of a timeline. A name says what the object covers, so a listing is enough to plan a restore:
 *
 *   checkpoints/<index>-r<revision>-<time>.checkpoint
 *   parts/<index>-r<revision>-<time>/<number>.part
 *   segments/<9 digits>/<4 digits>/<last index>-<first index>-r<revision>-<time>.segment
 *
 * Indexes have 16 digits, so names sort by index. Segments sort by their last index, which lets a listing start at the
 * first one that is needed. They are filed under the leading digits of that index, which bounds the size of a folder.
 */

/** A position in the history: the state after one log entry. */
export interface ArchivePoint {
  readonly index: number;
  readonly revision: number;
  /** The time of the point in Unix milliseconds, by the clock of the member that uploaded it. */
  readonly timeMs: number;
}

/** A checkpoint in a listing. Its time is when the state was read. */
export interface CheckpointInfo extends ArchivePoint {
  readonly name: string;
}

/** A segment in a listing. `index`, `revision` and `timeMs` describe its last entry. */
export interface SegmentInfo extends ArchivePoint {
  readonly name: string;
  readonly firstIndex: number;
}

const padded = (index: number): string => String(index).padStart(16, "0");
const pointPattern = String.raw`r(\d+)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z`;
const checkpointPattern = new RegExp(String.raw`/checkpoints/(\d{16})-${pointPattern}\.checkpoint$`);
const segmentPattern = new RegExp(String.raw`/segments/\d{9}/\d{4}/(\d{16})-(\d{16})-${pointPattern}\.segment$`);

/** Formats a time as in `20260131T093000.000Z`, which is valid in file names on every system. */
export function compactTime(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/[-:]/g, "");
}

/** Returns the name of a checkpoint's manifest. `timeline` is the folder of the timeline, as in all functions here. */
export function checkpointName(timeline: string, { index, revision, timeMs }: ArchivePoint): string {
  return `${timeline}/checkpoints/${padded(index)}-r${revision}-${compactTime(timeMs)}.checkpoint`;
}

/** Returns the folder that holds the parts of the checkpoint with this name. */
export function partsFolder(checkpoint: string): string {
  return checkpoint.replace(/\/checkpoints\/([^/]+)\.checkpoint$/, "/parts/$1/");
}

/** Returns the name of a checkpoint's part, counted from 0. */
export function partName(checkpoint: string, part: number): string {
  return `${partsFolder(checkpoint)}${String(part).padStart(8, "0")}.part`;
}

/** Returns a string that sorts just before the name of every segment that ends at `index` or later. */
export function segmentsFrom(timeline: string, index: number): string {
  const digits = padded(index);
  return `${timeline}/segments/${digits.slice(0, 9)}/${digits.slice(9, 13)}/${digits}`;
}

/** Returns the name of the segment with these entries. */
export function segmentName(timeline: string, segment: Omit<SegmentInfo, "name">): string {
  const { index, firstIndex, revision, timeMs } = segment;
  return `${segmentsFrom(timeline, index)}-${padded(firstIndex)}-r${revision}-${compactTime(timeMs)}.segment`;
}

/** Parses the name of a checkpoint. Returns undefined for any other name. */
export function parseCheckpointName(name: string): CheckpointInfo | undefined {
  const [, index, ...point] = checkpointPattern.exec(name) ?? [];
  const parsed = parsePoint(point);
  return parsed && { name, index: Number(index), ...parsed };
}

/** Parses the name of a segment. Returns undefined for any other name. */
export function parseSegmentName(name: string): SegmentInfo | undefined {
  const [, index, firstIndex, ...point] = segmentPattern.exec(name) ?? [];
  const parsed = parsePoint(point);
  return parsed && { name, index: Number(index), firstIndex: Number(firstIndex), ...parsed };
}

function parsePoint([revision, year, month, day, hour, minute, second]: readonly string[]) {
  const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return revision === undefined || Number.isNaN(timeMs) ? undefined : { revision: Number(revision), timeMs };
}
