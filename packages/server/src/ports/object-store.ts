/**
 * A flat store of immutable objects, such as an S3 bucket or a folder: the destination of continuous backups. Names are
 * relative paths of ASCII letters, digits, `-`, `.` and `/`. Every operation has a timeout, and rejects with an
 * `ObjectStoreError`.
 */

/** An object in a listing, with its stored size. */
export interface ObjectInfo {
  readonly name: string;
  readonly sizeBytes: number;
}

/** Selects one page of a listing. */
export interface ListOptions {
  /** Only names that sort after this string are listed. It need not name an object. */
  readonly startAfter?: string | undefined;
  readonly limit: number;
}

/**
 * Why an operation failed. `unavailable`: the destination is unreachable, full or denies access. `missing`: there is no
 * such object. `damaged`: the object was truncated or altered. `wrongKey`: the object's encryption does not match the
 * configured keys.
 */
export type ObjectStoreFailure = "unavailable" | "missing" | "damaged" | "wrongKey";

/** A failed operation of an object store. The message never contains credentials. */
export class ObjectStoreError extends Error {
  override readonly name = "ObjectStoreError";
  readonly failure: ObjectStoreFailure;

  constructor(failure: ObjectStoreFailure, message: string) {
    super(message);
    this.failure = failure;
  }
}

/** The object store port. A completed `put` or `delete` is visible to every later `get` and `list`. */
export interface ObjectStore {
  /** The location of the object store, for use in log and error messages. It contains no credentials. */
  readonly url: string;
  /** The URL with its options, such as an endpoint, for commands that an operator pastes. Default: `url`. */
  readonly fullUrl?: string | undefined;
  /**
   * Stores an object durably and atomically. A call that rejects may still have stored it. Do not modify `bytes`
   * afterwards.
   */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** Returns the content of an object. The caller owns the returned array. */
  get(name: string): Promise<Uint8Array>;
  /**
   * Lists the objects at any depth below `folder`, which ends in `/`, sorted by name. A page shorter than `limit` is
   * the last.
   */
  list(folder: string, options: ListOptions): Promise<ObjectInfo[]>;
  /**
   * Returns the sorted names of the folders directly in `folder`. The argument must be the empty string or end in `/`.
   */
  folders(folder: string): Promise<string[]>;
  /** Deletes an object. A missing object is not an error. */
  delete(name: string): Promise<void>;
  /**
   * Reloads the encryption keys, and returns their IDs. The first key encrypts new objects. If the reload fails, the
   * promise rejects and the previous keys stay in use. A store that cannot encrypt lacks this method.
   */
  reloadKeys?(): Promise<readonly string[]>;
  /**
   * Stops the store from creating or removing the top-level folder `name`, so that a `put` into the folder fails while
   * the folder is missing. Returns the folder's path, for use in messages. Only a file system store has this method,
   * because an unmounted file system looks like an empty store.
   */
  readonly pinFolder?: ((name: string) => string) | undefined;
  /** Closes the connections. Operations that are in progress or start later are rejected. */
  close(): void;
}
