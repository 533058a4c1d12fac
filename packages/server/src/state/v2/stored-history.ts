/**
 * Reads the v2 event history from a view of the backend, for snapshots. The events may be far larger than the tree, so
 * only those that the snapshot includes are read. Their records form a ring buffer with consecutive indexes, in which a
 * binary search finds the newest event.
 */
import { assert } from "../../lib/assert.ts";
import { type BackendView, buckets } from "../../ports/index.ts";
import { historyEventsMax } from "./event-history.ts";
import type { NodeForm } from "./event-json.ts";
import { breath, type SnapshotSource } from "./snapshot-pieces.ts";
import { decodeEvent, eventKey, eventRecord, eventText, recordTags } from "./v2-records.ts";

/** The backend view from which a snapshot is read. A view does not change while the reader yields between pieces. */
export type TreeView = Pick<BackendView, "get" | "slice">;

/** The part of the history to read, and its form. */
export interface HistoryOptions {
  /**
   * Maximum total size in bytes of the events to read, starting from the newest. The newest event is always read,
   * whatever its size.
   */
  readonly bytesMax: number;
  /** The JSON form to convert the events to. If absent, they are returned as they are stored. */
  readonly form?: NodeForm;
}

/** Number of records, and of bytes, after which `storedHistory` yields so that the caller can pause. */
const step = { records: 100, bytes: 256 * 1024 };

/**
 * Returns the newest v2 events in a backend view, up to `bytesMax`. It yields while searching, so that the caller can
 * pause. Throws `V2CorruptError` for a corrupt record.
 */
export function* storedHistory(
  view: TreeView,
  { bytesMax, form }: HistoryOptions,
): Generator<Uint8Array, SnapshotSource["history"]> {
  const lastIndex = yield* newestIndex(view);
  if (lastIndex === 0) return { firstIndex: 0, lastIndex: 0, events: [] };

  let firstIndex = lastIndex + 1;
  let bytes = 0;
  let bytesAtPause = 0;
  while (firstIndex > Math.max(1, lastIndex + 1 - historyEventsMax)) {
    const record = recordOf(view, firstIndex - 1);
    bytes += record?.length ?? 0;
    if (record === undefined || (bytes > bytesMax && firstIndex <= lastIndex)) break;
    firstIndex--;

    if (firstIndex % step.records !== 0 && bytes - bytesAtPause < step.bytes) continue;
    bytesAtPause = bytes;
    yield breath;
  }

  return { firstIndex, lastIndex, events: eventTexts(view, { firstIndex, lastIndex, form }) };
}

/**
 * Returns the v2 index of the newest event, or 0 if there is none. Records may be large, so it yields after reading
 * each one to let the caller pause.
 */
export function* newestIndex(view: TreeView): Generator<Uint8Array, number> {
  const ring = { start: Uint8Array.of(recordTags.event), end: Uint8Array.of(recordTags.event + 1), limit: 1 };
  const [any] = view.slice(buckets.v2, ring);
  if (any === undefined) return 0;

  let present = eventText(any.key, any.value).index;
  let absent = present + historyEventsMax;
  while (absent - present > 1) {
    const middle = Math.floor((present + absent) / 2);
    if (recordOf(view, middle) === undefined) absent = middle;
    else present = middle;
    yield breath;
  }
  return present;
}

/** Returns the record of an event; undefined if its place in the ring is empty or holds another index. */
function recordOf(view: TreeView, index: number): Uint8Array | undefined {
  const key = eventKey(index);
  const record = view.get(buckets.v2, key);

  return record !== undefined && eventText(key, record).index === index ? record : undefined;
}

function* eventTexts(
  view: TreeView,
  { firstIndex, lastIndex, form }: { firstIndex: number; lastIndex: number; form: NodeForm | undefined },
): Generator<string> {
  for (let index = firstIndex; index <= lastIndex; index++) {
    const key = eventKey(index);
    const record = view.get(buckets.v2, key);
    assert(record !== undefined, "v2: a view does not change");

    yield form === undefined ? eventText(key, record).text : eventRecord(decodeEvent(key, record), form);
  }
}
