/**
 * Port for incremental SHA-256. The platform provides the implementation, because that is faster than computing the
 * hash in JavaScript.
 */

/** A SHA-256 that is being computed. */
export interface Digest {
  update(bytes: Uint8Array): void;
  /** Returns the 32-byte digest. Call it once, after the last `update`. */
  finish(): Uint8Array;
}

/** Starts a new SHA-256 computation. */
export type OpenDigest = () => Digest;
