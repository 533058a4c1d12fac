/**
 * Reads one page of a listing, or of a key's history, from the key index. A listing seeks past each folder and past the
 * keys that cannot match, so its cost follows the size of the result.
 */
import {
  browsepb,
  Event,
  EventType,
  emptyBytes,
  isBefore,
  isOpenEnd,
  KeyValue,
  type KeyWalk,
  type WalkStep,
} from "@etcd-ts/proto";
import { successor } from "../../../lib/bytes.ts";
import type { Slices } from "../../../lib/slices.ts";
import { type Failure, failure } from "../failure.ts";
import { countInLeaf } from "../key-index/count-at.ts";
import type { Revision } from "../key-index/key-index.ts";
import { intervalOf, type KeyInterval } from "../key-interval.ts";
import type { RangeSource } from "./range-cursor.ts";
import type { ReadRevisions } from "./range-plan.ts";
import { SliceWork } from "./slice-work.ts";

const itemsMax = 10_000;
/** A page ends before it exceeds this size, but has at least two items. gRPC's usual limit is 4 MiB. */
const pageBytesMax = 2 * 1024 * 1024;
/** The number of slices after which a page ends, so that a pattern with few matches does not delay a compaction. */
const pageSlicesMax = 256;
const slice = { bytesMax: 256 * 1024, keysMax: 4_096 } as const;
/** The cost of a seek, in bytes of a slice's budget. */
const seekBytes = 256;

/** The parts and revisions of a store when a read begins. */
export interface ReadSource extends Required<RangeSource>, ReadRevisions {
  /** Returns whether the index is still exactly at a revision, so that its counts of live keys apply. */
  isAt(revision: number): boolean;
}

/** The store at one revision, which stays readable across slices. */
export interface RevisionView extends ReadSource {
  readonly revision: number;
  readonly work: SliceWork;
}

/** Runs a read at a revision, or at the current one for 0. A compaction waits until it ends. */
export function* readAtRevision<Result>(
  source: ReadSource,
  at: number,
  read: (view: RevisionView) => Slices<Result>,
): Slices<Result | Failure> {
  const revision = at > 0 ? at : source.current;
  if (revision > source.current) return failure("futureRevision");
  if (revision < source.compacted) return failure("compacted");

  const unpin = source.pins.pin(revision);
  try {
    return yield* read({ ...source, revision, work: new SliceWork(source.clock) });
  } finally {
    unpin();
  }
}

/** Returns one page of a listing. `next` lies within the walk's range. */
export function* listPage(
  view: RevisionView,
  { walk, limit, keysOnly }: { readonly walk: KeyWalk } & Pick<browsepb.BrowseRequest, "limit" | "keysOnly">,
): Slices<Omit<browsepb.BrowseResponse, "header">> {
  const { index, revision, work } = view;
  const { start, end } = intervalOf(walk.range.key, walk.range.rangeEnd);
  const page = new Page<browsepb.BrowseItem>(limit);
  let from: Uint8Array | undefined = start;

  work.begin(slice);
  for (let slices = 0; from !== undefined && slices < pageSlicesMax; ) {
    let found: (Revision & WalkStep & { readonly key: Uint8Array }) | undefined;
    from = index.scan({ start: from, end }, { revision, keysMax: work.keysMax }, (main, sub, leaf, slot) => {
      const key = leaf.keyAt(slot);
      found = { main, sub, key, ...walk.step(key) };
      return false;
    });

    if (found !== undefined) {
      const item = yield* itemOf(view, { found, keysOnly });
      if (item !== undefined && !page.add(item, browsepb.BrowseItem.sizeOf(item))) {
        return { items: page.items, next: found.key, revision };
      }
      const { key, until } = found;
      const next = until ?? successor(key);
      from = isOpenEnd(next) || !isBefore(next, walk.range.rangeEnd) ? undefined : next;
    }

    // Without a key, the scan has spent the slice on keys that do not exist at the revision.
    work.spend(found === undefined ? slice.bytesMax : seekBytes + found.key.length);
    if (!work.isSpent || from === undefined) continue;
    yield;
    slices++;
    work.begin(slice);
  }
  return { items: page.items, next: from ?? emptyBytes, revision };
}

function* itemOf(
  view: RevisionView,
  { found, keysOnly }: { found: Revision & WalkStep & { readonly key: Uint8Array }; keysOnly: boolean },
): Slices<browsepb.BrowseItem | undefined> {
  const { key, folder, until, isListed } = found;
  if (folder !== undefined) return { kv: undefined, folder, count: yield* countKeys(view, intervalOf(key, until!)) };
  if (!isListed) return undefined;

  const kv = readVersion(view, found);
  return { kv: { ...kv, key, value: keysOnly ? emptyBytes : kv.value }, folder: emptyBytes, count: 0 };
}

function* countKeys({ index, revision, work, isAt }: RevisionView, interval: KeyInterval): Slices<number> {
  if (isAt(revision)) return index.count(interval);

  let sum = 0;
  for (let start: Uint8Array | undefined = interval.start; start !== undefined; ) {
    if (work.isSpent) {
      yield;
      work.begin(slice);
    }
    const { count, examined, next } = countInLeaf(index, { start, end: interval.end }, revision);
    work.spend(examined + seekBytes / 4);
    sum += count;
    start = next;
  }
  return sum;
}

/** Returns one page of a key's changes, newest first. */
export function* historyPage(
  view: RevisionView,
  { key, limit }: Pick<browsepb.HistoryRequest, "key" | "limit">,
): Slices<Omit<browsepb.HistoryResponse, "header">> {
  const { index, revision, compacted, work } = view;
  const page = new Page<Event>(limit);

  work.begin(slice);
  for (const change of index.changesOf(key, revision, page.limit + 1).reverse()) {
    const { main, tombstone } = change;
    // The index drops compacted changes in the background. Of those, only the value at the compaction is readable.
    if (main < compacted && tombstone) break;

    const kv = tombstone ? KeyValue.create({ key, modRevision: main }) : readVersion(view, change);
    const event = Event.create({ type: tombstone ? EventType.DELETE : EventType.PUT, kv });
    if (!page.add(event, Event.sizeOf(event))) return { events: page.items, next: Math.max(main, compacted) };
    if (main <= compacted) break;

    if (!work.isSpent) continue;
    yield;
    work.begin(slice);
  }
  return { events: page.items, next: 0 };
}

function readVersion({ records, work }: RevisionView, version: Revision): KeyValue {
  const record = records.oneOfMany(version);
  work.spend(record.length);
  return KeyValue.decode(record);
}

/** Collects the items of a response, within the request's limit and `pageBytesMax`. */
class Page<Item> {
  readonly items: Item[] = [];
  readonly limit: number;
  #bytes = 0;

  constructor(limit: number) {
    this.limit = limit > 0 ? Math.min(limit, itemsMax) : itemsMax;
  }

  /** Adds an item. Returns false, and adds nothing, if the page is full. */
  add(item: Item, sizeBytes: number): boolean {
    this.#bytes += sizeBytes;
    if (this.items.length === this.limit || (this.items.length > 1 && this.#bytes > pageBytesMax)) return false;
    this.items.push(item);
    return true;
  }
}
