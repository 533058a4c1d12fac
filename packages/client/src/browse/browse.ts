/** Lists folders and pattern matches: with `Browse.List`, or from sorted keys where that call is missing. */
import {
  browsepb,
  compareBytes,
  emptyBytes,
  isBefore,
  KeyValue,
  KeyWalk,
  patternProblem,
  services,
} from "@etcd-ts/proto";
import type { Interval } from "../kv/index.ts";
import { type Caller, type CallOptions, errorOf, undefinedIfUnimplemented } from "../rpc/index.ts";
import { type ReadPage, readKeys, type SkipOptions } from "./read-keys.ts";

/**
 * A set of keys that can be read in order.
 * @internal
 */
export interface SortedKeys {
  read(range: Interval, options: SkipOptions): AsyncIterable<KeyValue>;
  /** Counts the keys of a range. Without it, no folder is skipped. */
  count?(range: Interval): Promise<number>;
}

/**
 * Yields all items of a listing, at one revision. `options` apply to each request.
 * @internal
 */
export async function* browse(
  caller: Caller,
  fields: Partial<browsepb.BrowseRequest>,
  options: CallOptions,
): AsyncGenerator<browsepb.BrowseItem, void, undefined> {
  for (let request = browsepb.BrowseRequest.create(fields); ; ) {
    const page = await caller.call(services.Browse.List, request, options).catch(undefinedIfUnimplemented);
    if (page === undefined) return yield* browseSorted(rangeReader(caller, request, options), request);

    request = { ...request, from: new Uint8Array(page.next), revision: page.revision };
    yield* page.items;
    if (request.from.length === 0) return;
  }
}

/** Returns a cluster's keys as Range requests read them. The first response fixes the revision. */
function rangeReader(caller: Caller, request: browsepb.BrowseRequest, options: CallOptions): SortedKeys {
  let { revision } = request;
  const readPage: ReadPage = async (range) => {
    const { serializable } = request;
    const page = await caller.call(services.KV.Range, { ...range, revision, serializable }, options);
    revision ||= page.header?.revision ?? 0;
    return page;
  };

  return {
    read: (range, skipping) => readKeys(readPage, { ...range, ...skipping }),
    count: async (range) => (await readPage({ ...range, countOnly: true })).count!,
  };
}

/**
 * Yields the items that `Browse.List` would return for these keys. It reads them in one pass, because Go's etcd counts
 * to the end of the range for each new read. Only if a whole page lies in one folder, or cannot match, does it skip.
 * @internal
 */
export async function* browseSorted(
  keys: SortedKeys,
  fields: Partial<browsepb.BrowseRequest>,
): AsyncGenerator<browsepb.BrowseItem, void, undefined> {
  const request = browsepb.BrowseRequest.create(fields);
  const problem = patternProblem(request);
  if (problem !== undefined) throw errorOf(problem);

  const walk = new KeyWalk(request);
  /** The keys that are being passed over, and the folder that they make up, if any. */
  let run: (Interval & { readonly folder: browsepb.BrowseItem | undefined }) | undefined;

  const skip: SkipOptions["skip"] = async (pageStart) => {
    if (run === undefined || compareBytes(pageStart, run.key) < 0) return undefined;
    const { key, rangeEnd, folder } = run;
    if (folder === undefined) return { rangeEnd, keyCount: 0 };
    if (keys.count === undefined) return undefined;

    folder.count = await keys.count({ key, rangeEnd });
    return { rangeEnd, keyCount: folder.count };
  };

  for await (const kv of keys.read(walk.range, { keysOnly: request.keysOnly, skip })) {
    if (run === undefined || !isBefore(kv.key, run.rangeEnd)) {
      if (run?.folder !== undefined) yield run.folder;

      const { isListed, folder, until } = walk.step(kv.key);
      run = until && {
        key: new Uint8Array(kv.key),
        rangeEnd: until,
        folder: folder && browsepb.BrowseItem.create({ folder }),
      };
      if (isListed)
        yield browsepb.BrowseItem.create({ kv: KeyValue.create(request.keysOnly ? { ...kv, value: emptyBytes } : kv) });
    }
    if (run?.folder !== undefined) run.folder.count++;
  }

  if (run?.folder !== undefined) yield run.folder;
}
