/** The key-values of a range response, collected on the I/O thread that sends it. The thread reads stored records itself. */

/** A record of bucket "key": either its bytes, or the backend key under which it is committed in the store's file. */
export type LocatedRecord = Uint8Array | { readonly storedAt: Uint8Array };

/** The key-values of one range response, buffered on an I/O thread. They are discarded when the gRPC call ends. */
export interface RemoteKvs {
  /**
   * Appends records, and calls `done` unless the call ends first. `file` is from a `SharedStore` that must stay open meanwhile. `done`
   * receives the encoded size of all key-values so far, or undefined if they are too large to buffer or one cannot be read and verified.
   */
  append(records: readonly LocatedRecord[], file: string, done: (sizeBytes: number | undefined) => void): void;
  /** Sends the buffered key-values as the next part of a response that is being written in several parts. */
  send(): void;
}

/** A unary call that may be on an I/O thread. */
export interface MaybeThreaded {
  /** The buffer for the response's key-values on the call's I/O thread. Undefined for a call on the main thread. */
  readonly remoteKvs?: RemoteKvs | undefined;
}
