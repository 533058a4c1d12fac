/** A common interface for the v2 and v3 key spaces, so that one view serves both. */
import type { ByteString } from "../lib/byte-string.ts";
import type { CountBefore, LoadChildren } from "./key-tree.ts";

/** A key and its value as they were read. A later write is conditional on `revision`. */
export interface Entry {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly revision: number;
  readonly createdRevision: number;
  /** The number of writes to the key since its creation; undefined in v2. */
  readonly version: number | undefined;
  /** The ID of the key's lease, in hexadecimal; undefined without a lease, and always in v2. */
  readonly lease: string | undefined;
  /** The expiry time of a v2 key on the browser's clock; undefined without a TTL, and always in v3. */
  readonly expiresMs: number | undefined;
}

/** Returns whether a key exists and will expire. */
export function hasTtl(entry: Entry | undefined): boolean {
  return (entry?.lease ?? entry?.expiresMs) !== undefined;
}

/** A key's TTL: unchanged, unlimited, or a number of seconds. */
export type Lifetime = "keep" | "always" | number;

/** The arguments of `KeySpace.write`, which creates or updates a key. */
export interface Writing {
  readonly key: ByteString;
  readonly value: ByteString;
  /** The key as the user last read it; undefined for a new key. */
  readonly seen: Entry | undefined;
  readonly lifetime: Lifetime;
}

/** The number of keys below a prefix, and the revision at which they were counted. */
export interface Extent {
  /** The number of keys; undefined in v2, which cannot count them. */
  readonly keys: number | undefined;
  /** The revision of the whole key space; in v2, its index. */
  readonly revision: number;
}

/** An extent, with the key space and the prefix that it describes. */
export interface MeasuredPrefix extends Extent {
  readonly space: KeySpace;
  readonly prefix: ByteString;
}

/** The deletion of a key: its revision, and the version that it removed. */
export interface Deletion {
  readonly revision: number;
  readonly lastVersion: Entry;
}

/** One transaction of the deletion of a prefix: its revision, and the number of keys that it deleted. */
export interface RemovalStep {
  readonly revision: number;
  readonly count: number;
}

/** The options with which the caller cancels and follows the deletion of a prefix. */
export interface RemovalOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called after each step that can be undone. v2 has no history, and never calls it. */
  readonly onStep?: (step: RemovalStep) => void;
}

/** Reads and changes the keys of either the v2 or the v3 API. A stale write throws a `ConflictError`. */
export interface KeySpace {
  readonly name: "v3" | "v2";
  /** Whether requests carry a v2 user's password. */
  readonly hasV2Login?: boolean;
  /** Returns a typed prefix in the form in which keys are stored. The result for "" is the prefix of every key. */
  normalize(prefix: ByteString): ByteString;
  /** The separator that ends a folder's name; empty if there are no folders. */
  readonly separator: string;
  readonly load: LoadChildren;
  /** Returns the number of keys below a prefix, and the current revision. It is cheap enough to call every second. */
  measure(prefix: ByteString, signal?: AbortSignal): Promise<Extent>;
  /** Returns the current state of a key, or undefined if it does not exist. */
  read(key: ByteString): Promise<Entry | undefined>;
  /** Returns the revision of a key's last change, or 0 if the key does not exist. */
  revisionOf(key: ByteString, signal: AbortSignal): Promise<number>;
  /**
   * Returns some versions of a key up to a revision, newest first, and the revision of the next page, or 0 if there is
   * none. v2 has no history, and omits this method.
   */
  readonly versions?: (key: ByteString, revision: number) => Promise<{ entries: Entry[]; next: number }>;
  /** Returns the key's last deletion, or undefined if the history has none. v2 omits this method. */
  readonly lastDeletion?: (key: ByteString) => Promise<Deletion | undefined>;
  /** Counts the keys below a prefix that sort before `key`. v2 lists a folder whole, and omits this method. */
  readonly countBefore?: CountBefore;
  /** Writes a key, unless it has changed since it was read as `writing.seen`. */
  write(writing: Writing): Promise<void>;
  /** Deletes a key, unless it has changed since it was read as `seen`. */
  remove(seen: Entry): Promise<void>;
  /** Deletes all keys with a prefix, in steps. It stops before a key that was created or changed since `seen`. */
  removeAll(prefix: ByteString, seen: Extent, options?: RemovalOptions): Promise<void>;
  /** Returns the remaining time of a lease, which is 0 only if it has ended. Absent in v2. */
  leaseLeftMs?(lease: string): Promise<number>;
}

/** Navigates the keys view to another prefix or selected key, or between the tree and the deleted keys. */
export type GoToKeys = (to: {
  readonly prefix?: ByteString;
  readonly key?: ByteString;
  readonly showsDeleted?: boolean;
}) => void;
