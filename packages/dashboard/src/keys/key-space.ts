/** The two key spaces of etcd behind one interface, so that one view serves both. */
import type { ByteString } from "../lib/byte-string.ts";
import type { LoadChildren } from "./key-tree.ts";

/** A key as it was read, with the revision that guards a change to it. */
export interface Entry {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly revision: number;
  readonly createdRevision: number;
  /** The number of writes to the key since its creation; undefined in v2. */
  readonly version: number | undefined;
  /** A lease of v3, in hexadecimal. */
  readonly lease: string | undefined;
  /** The expiry time on the browser's clock; undefined if the key does not expire. */
  readonly expiresMs: number | undefined;
}

/** A key's TTL: unchanged, unlimited, or a number of seconds. */
export type Lifetime = "keep" | "always" | number;

/** A new or changed key. */
export interface Writing {
  readonly key: ByteString;
  readonly value: ByteString;
  /** The entry that is changed; undefined for a new key. */
  readonly seen: Entry | undefined;
  readonly lifetime: Lifetime;
}

/** `done`, or after a conflict the key's current state, which is undefined if it was deleted. */
export type Outcome = "done" | { readonly present: Entry | undefined };

/** The size of all keys below a prefix at one time. */
export interface Extent {
  /** Number of keys; undefined where it is not known beforehand. */
  readonly keys: number | undefined;
  /** A number that changes with every change of the key space. */
  readonly revision: number;
}

/** Reads and changes keys of one space. */
export interface KeySpace {
  readonly name: "v3" | "v2";
  /** The prefix of every key; `/` in v2. */
  readonly root: ByteString;
  /** The separator that ends a folder's name; empty if there are no folders. */
  readonly separator: string;
  readonly load: LoadChildren;
  /** Returns the extent of the keys below a prefix. It is cheap enough to call every second. */
  measure(prefix: ByteString, signal?: AbortSignal): Promise<Extent>;
  /** Returns the current state of a key, or undefined if it does not exist. */
  read(key: ByteString): Promise<Entry | undefined>;
  /** Returns the revision of a key's last change, or 0, without its value. */
  revisionOf(key: ByteString, signal: AbortSignal): Promise<number>;
  /** Returns a key as it was before this state; undefined when it did not exist. Missing where no history is kept. */
  readonly before?: (entry: Entry) => Promise<Entry | undefined>;
  /** Writes a key, unless it has changed since `seen`. */
  write(writing: Writing): Promise<Outcome>;
  /** Deletes a key, unless it has changed since `seen`. */
  remove(seen: Entry): Promise<Outcome>;
  /**
   * Deletes all keys with a prefix, in batches. In v3 it stops with a `ConflictError` at keys created or changed since
   * `seen`; v2 cannot detect those.
   */
  removeAll(prefix: ByteString, seen: Extent): Promise<void>;
}

/** Moves the view to other keys with a prefix, to another key, or to both. */
export type GoToKeys = (to: { readonly prefix?: ByteString; readonly key?: ByteString }) => void;
