/**
 * The operations that v3 discovery needs: get, list, put, and wait for a change. `grpc-keys.ts` implements them, and tests use a fake. Every
 * call rejects with `ServiceUnavailableError` if a retry may succeed.
 */

/** A key below a prefix. */
export interface V3Entry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
}

export interface V3Keys {
  /** The value of a key; undefined when there is none. */
  get(key: string): Promise<string | undefined>;
  /** All keys with a prefix, and the revision they were read at. */
  list(prefix: string): Promise<{ readonly entries: readonly V3Entry[]; readonly revision: number }>;
  put(key: string, value: string): Promise<void>;
  /** Resolves when a key with the prefix has changed after a revision. */
  waitForChange(prefix: string, revision: number): Promise<void>;
  /** Ends the connection to the service. */
  close(): void;
}
