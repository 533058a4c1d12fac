/** Reads the keys of a range at one revision, in pages whose size adapts to the size of the values. */

import {
  isBefore,
  isOpenEnd,
  type KeyValue,
  prefixEnd,
  type RangeRequest,
  type RangeResponse,
  successor,
} from "@etcd-ts/proto";
import type { Interval } from "../kv/index.ts";
import { EtcdError } from "../rpc/index.ts";

/**
 * A function that executes a Range request, and resolves to one page of keys.
 * @internal
 */
export type ReadPage = (
  request: Partial<RangeRequest>,
) => Promise<Pick<RangeResponse, "kvs" | "more"> & { readonly count?: number }>;

/**
 * The parts of a range that its reader does not need. A source may return them nevertheless.
 * @internal
 */
export interface SkipOptions {
  /** Whether the values may be omitted. */
  readonly keysOnly: boolean;
  /**
   * Called between two pages, with the first key of the page that was just read. It may name a range that begins at or
   * before the last key read, and whose remaining keys are not wanted, with the number of its keys if that is known.
   */
  readonly skip?: (pageStart: Uint8Array) => Promise<{ rangeEnd: Uint8Array; keyCount: number } | undefined>;
}

/** The number of keys in the first page. It is small, because the size of the values is not known yet. */
const firstPageKeys = 16;
const pageKeysMax = 4_096;
const pageBytesTarget = 4 * 1024 * 1024;
const windowPagesMax = 8;
/** The number of skipped keys that is worth a request of its own. After a shorter skip, pages keep growing. */
const skippedKeysMin = 512;

/**
 * A subrange of keys to which Range requests are limited. It ends after all keys that have the same first
 * `prefixLength` bytes as the key that was read last when the window was created.
 */
interface Window {
  readonly rangeEnd: Uint8Array;
  readonly prefixLength: number;
}

/**
 * Yields every key of the range in key order. Rejects with the error of a page, such as `compacted`.
 *
 * For each page, a server counts all keys up to the end of the requested range, which makes plain paging take quadratic
 * time. So while many keys remain, each request is limited to a narrower range (a `Window`). Windows are nested, and
 * cover increasingly long prefixes of the last key read.
 * @internal
 */
export async function* readKeys(
  readPage: ReadPage,
  { skip, ...range }: Interval & Partial<SkipOptions & Pick<RangeRequest, "revision">>,
): AsyncGenerator<KeyValue, undefined> {
  const windows: Window[] = [{ rangeEnd: range.rangeEnd, prefixLength: 0 }];
  let { key } = range;
  let limit = firstPageKeys;

  for (let window = windows.at(-1); window !== undefined; window = windows.at(-1)) {
    const page = await readPage({ ...range, key, rangeEnd: window.rangeEnd, limit }).catch((error: unknown) => {
      if (limit > 1 && isTooLarge(error)) return undefined;
      throw error;
    });
    if (page === undefined) {
      limit = Math.ceil(limit / 4);
      continue;
    }
    for (const kv of page.kvs) yield kv;

    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) {
      key = window.rangeEnd;
      windows.pop();
      continue;
    }

    const pageBytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    const fullLimit = Math.min(pageKeysMax, Math.ceil((limit * pageBytesTarget) / pageBytes));
    limit = Math.min(fullLimit, 4 * limit);
    key = successor(last.key);

    const inner = (page.count ?? 0) > windowPagesMax * fullLimit ? narrowed(window, last.key) : undefined;
    if (inner !== undefined) windows.push(inner);

    const skipped = await skip?.(page.kvs[0]!.key);
    if (skipped === undefined) continue;
    if (isOpenEnd(skipped.rangeEnd)) return;

    key = skipped.rangeEnd;
    if (skipped.keyCount >= skippedKeysMin) limit = firstPageKeys;
    while (windows.length > 0 && !isBefore(key, windows.at(-1)!.rangeEnd)) windows.pop();
  }
}

/**
 * Returns a window narrower than `outer`, for the shortest prefix of `key` whose range ends before `outer` ends.
 * Returns undefined if there is no such prefix.
 */
function narrowed(outer: Window, key: Uint8Array): Window | undefined {
  for (let prefixLength = outer.prefixLength + 1; prefixLength < key.length; prefixLength++) {
    const rangeEnd = prefixEnd(key.subarray(0, prefixLength));
    if (!isOpenEnd(rangeEnd) && isBefore(rangeEnd, outer.rangeEnd)) return { rangeEnd, prefixLength };
  }
  return undefined;
}

/**
 * Returns whether a request or its response exceeded a size limit of the server, a proxy or the client.
 * @internal
 */
export function isTooLarge(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false;
  // gRPC's message-size errors contain the sizes, so they match no fixed etcd error text and may get only a generic
  // code.
  const isGrpcLimit = error.code === "resourceExhausted" || error.code === "answerTooLarge";
  return isGrpcLimit || error.code === "requestTooLarge" || error.code === "tooManyOps";
}
