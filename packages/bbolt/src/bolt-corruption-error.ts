/** The error for an invalid bbolt file: corrupt, truncated, or in another format. */

/** Thrown when a file does not conform to the format. */
export class BoltCorruptionError extends Error {
  override readonly name = "BoltCorruptionError";
  /** The file offset of the corruption, in bytes. */
  readonly offset: number;
  readonly expected: string;
  readonly found: string;

  constructor(at: { offset: number; expected: string; found: string }) {
    super(`bbolt file, offset ${at.offset}: expected ${at.expected}, found ${at.found}`);
    this.offset = at.offset;
    this.expected = at.expected;
    this.found = at.found;
  }
}
