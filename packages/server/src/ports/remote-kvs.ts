/**
 * Collects the key-values of a range response on the I/O thread that sends the response. That thread reads the stored
 * records itself.
 */

/** A record of bucket "key": either its bytes, or the backend key under which it is committed in the store's file. */
export type LocatedRecord = Uint8Array | { readonly storedAt: Uint8Array };

/** The key-values of one range response, buffered on an I/O thread. They are discarded when the gRPC call ends. */
export interface RemoteKvs {
  /**
   * Appends records to the response, and then calls `done`, unless the RPC ends first. `file` is the file of a
   * `SharedStore`, which must stay open until then. `done` receives the encoded size of all key-values appended so far,
   * or undefined if they are too large to buffer or if a record cannot be read and verified.
   */
  append(records: readonly LocatedRecord[], file: string, done: (sizeBytes: number | undefined) => void): void;
  /** Sends the buffered key-values as the next part of a response that is being written in several parts. */
  send(): void;
}

/** A unary gRPC call, which may be served on an I/O thread or on the main thread. */
export interface MaybeThreaded {
  /** The buffer for the response's key-values on the call's I/O thread. Undefined for a call on the main thread. */
  readonly remoteKvs?: RemoteKvs | undefined;
}
