/**
 * A store of small objects that are changed by compare-and-swap, such as an S3 bucket or a shared folder. It holds the
 * witness record. Names are relative paths of ASCII letters, digits, `-` and `/`. Every operation has a timeout, and
 * rejects with an `ObjectStoreError`.
 */

/** Maximum size of an object in bytes. Reading a larger object fails with `damaged`. */
export const witnessObjectBytesMax = 64 * 1024;

/** The content of an object, and the version by which a swap refers to it. */
export interface VersionedObject {
  readonly bytes: Uint8Array;
  readonly version: string;
}

/** The new content of an object, and the condition for storing it. */
export interface Swap {
  /** The version that the object must have; undefined if it must not exist. */
  readonly expected: string | undefined;
  /**
   * The new content. It must differ from all earlier contents of the object, because the object's version may be a hash
   * of its content.
   */
  readonly bytes: Uint8Array;
}

/** The witness store port. Of all swaps that expect the same version, at most one takes effect. */
export interface WitnessStore {
  /** The location of the witness store, for use in log and error messages. It contains no credentials. */
  readonly url: string;
  /**
   * Returns the object, or undefined if it does not exist. The result may be stale because of client caching: only a
   * successful swap proves that its version is current.
   */
  read(name: string): Promise<VersionedObject | undefined>;
  /**
   * Resolves true if the content was stored durably, and false if the condition failed. The swap may have taken effect
   * even if it resolves false, because S3 and NFS clients repeat a request whose response was lost. If it rejects, it
   * may still take effect later.
   */
  swap(name: string, swap: Swap): Promise<boolean>;
  /** Closes the connections. Operations that are in progress or start later are rejected. */
  close(): void;
}
