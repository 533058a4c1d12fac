/**
 * Defines Source, a fixed set of keys: a cluster at a revision, a snapshot, a backup at a point in time, or a file of
 * keys.
 */
import { compareBytes, type KeyFile, type KeyRecord } from "@etcd-ts/data";

/**
 * A key range as in etcd's requests: an empty `rangeEnd` selects only `key`, and a single zero byte means no upper
 * bound.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The choices for reading a range. A source may ignore them. */
export interface ReadOptions {
  /** Whether the values may be omitted. */
  readonly keysOnly: boolean;
  /**
   * Called between two pages, with the first key of the page that was just read. It may name a range that begins at or
   * before the last key read, and whose remaining keys are not wanted.
   */
  readonly skip?: (pageStart: Uint8Array) => Promise<SkippedRange | undefined>;
}

/** The end of a range that a reader skips, and the number of keys in that range. */
export interface SkippedRange {
  readonly rangeEnd: Uint8Array;
  readonly keyCount: number;
}

/** An open source, which can be read any number of times. */
export interface Source {
  /** The revision at which the source is read; 0 if the source has no revisions. */
  readonly revision: number;
  /** The parsed file, if the source is a text file. Such a file may hold only some of a cluster's keys. */
  readonly file?: KeyFile;
  /** Yields the keys of a range in key order. */
  read(range: KeyRange, options?: ReadOptions): AsyncIterable<KeyRecord>;
  /** Counts the keys of a range. Present only on a source with an index, which can start a read at any key cheaply. */
  count?(range: KeyRange): Promise<number>;
  /** Returns the optional kinds of state that the source holds besides keys; undefined if that is unknown. */
  heldKinds?(): Promise<readonly string[] | undefined>;
  /** Returns the granted TTL of a lease. A source that lacks this method sets `ttl` in its records instead. */
  ttlOf?(lease: bigint): Promise<number | undefined>;
}

/** Returns whether a range end means that there is no upper bound. */
export function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** Returns whether a key sorts after all keys of a range. */
export function isAfter(key: Uint8Array, range: KeyRange): boolean {
  if (range.rangeEnd.length === 0) return compareBytes(key, range.key) > 0;
  return !isOpenEnd(range.rangeEnd) && compareBytes(key, range.rangeEnd) >= 0;
}

/** Returns whether a range contains a key. */
export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  return compareBytes(key, range.key) >= 0 && !isAfter(key, range);
}
