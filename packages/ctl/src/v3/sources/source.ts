/**
 * Defines Source, a fixed set of keys: a cluster at a revision, a snapshot, a backup at a point in time, or a file of
 * keys.
 */

import { browseSorted, type SkipOptions } from "@etcd-ts/client";
import { compareBytes, type KeyFile, type KeyRecord } from "@etcd-ts/data";
import { type browsepb, isBefore } from "@etcd-ts/proto";

/**
 * A key range as in etcd's requests: an empty `rangeEnd` selects only `key`, and a single zero byte means no upper
 * bound.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** An open source, which can be read any number of times. */
export interface Source {
  /** The revision at which the source is read; 0 if the source has no revisions. */
  readonly revision: number;
  /** The parsed file, if the source is a text file. Such a file may hold only some of a cluster's keys. */
  readonly file?: KeyFile;
  /** Yields the keys of a range in key order. */
  read(range: KeyRange, options?: SkipOptions): AsyncIterable<KeyRecord>;
  /** Lists folders or pattern matches. Present only on a source that does so faster than `browseSorted`. */
  browse?(request: Partial<browsepb.BrowseRequest>): AsyncIterable<browsepb.BrowseItem>;
  /** Counts the keys of a range. Present only on a source with an index, which can start a read at any key cheaply. */
  count?(range: KeyRange): Promise<number>;
  /** Returns the optional kinds of state that the source holds besides keys; undefined if that is unknown. */
  heldKinds?(): Promise<readonly string[] | undefined>;
  /** Returns the granted TTL of a lease. A source that lacks this method sets `ttl` in its records instead. */
  ttlOf?(lease: bigint): Promise<number | undefined>;
}

/** Yields the keys and folders of a source that `Browse.List` would list. */
export function browseSource(
  source: Source,
  request: Partial<browsepb.BrowseRequest>,
): AsyncIterable<browsepb.BrowseItem> {
  return source.browse?.(request) ?? browseSorted(source, request);
}

/** Returns the beginning that all keys which match a pattern have in common. */
export function patternHead(pattern: Uint8Array): Uint8Array {
  const star = pattern.indexOf(0x2a);
  return star < 0 ? pattern : pattern.subarray(0, star);
}

/** Returns whether a key sorts after all keys of a range. */
export function isAfter(key: Uint8Array, range: KeyRange): boolean {
  if (range.rangeEnd.length === 0) return compareBytes(key, range.key) > 0;
  return !isBefore(key, range.rangeEnd);
}

/** Returns whether a range contains a key. */
export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  return compareBytes(key, range.key) >= 0 && !isAfter(key, range);
}
