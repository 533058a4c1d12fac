/**
 * The operations that v3 discovery needs: get, list, put, and wait for a change. `grpc-keys.ts` implements them, and
 * tests use a fake. Every call rejects with `ServiceUnavailableError` if a retry may succeed.
 */

/** A key below a prefix. */
export interface V3Entry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
}

export interface V3Keys {
  /** Returns the value of a key, or undefined if the key does not exist. */
  get(key: string): Promise<string | undefined>;
  /** Returns all keys with a prefix, and the revision they were read at. */
  list(prefix: string): Promise<{ readonly entries: readonly V3Entry[]; readonly revision: number }>;
  put(key: string, value: string): Promise<void>;
  /** Resolves when a key with the prefix has changed after a revision, or when the service cancels the watch. */
  waitForChange(prefix: string, revision: number): Promise<void>;
  /** Ends the connection to the service. */
  close(): void;
}
