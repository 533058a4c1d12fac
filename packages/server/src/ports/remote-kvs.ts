/** The key-values of a range response, collected on the I/O thread that sends it. The thread reads stored records itself. */

/** A record of bucket "key" that is in memory, or the key of one that is committed. */
export type LocatedRecord = Uint8Array | { readonly storedAt: Uint8Array };

/** One response's key-values. They are dropped when its call ends. */
export interface RemoteKvs {
  /**
   * Appends records, and calls `done` unless the call ends first. `file` is from a `SharedStore` that stays open until then. The
   * result is the encoded size of all key-values so far; undefined if they are too large to hold, or one could not be read and verified.
   */
  append(records: readonly LocatedRecord[], file: string, done: (sizeBytes: number | undefined) => void): void;
  /** Sends the key-values as the next bytes of a response in pieces. */
  send(): void;
}

/** A unary call that may be on an I/O thread. */
export interface MaybeThreaded {
  /** Undefined for a call on the main thread. */
  readonly remoteKvs?: RemoteKvs | undefined;
}
