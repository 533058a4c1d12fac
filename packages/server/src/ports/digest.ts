/** Incremental SHA-256, provided by the platform because that is faster than computing it in JavaScript. */

/** A SHA-256 that is being computed. */
export interface Digest {
  update(bytes: Uint8Array): void;
  /** Returns the 32-byte digest. Call it once, after the last `update`. */
  finish(): Uint8Array;
}

/** Starts a new SHA-256 computation. */
export type OpenDigest = () => Digest;
