/** The error of a file that is no whole bbolt file: damaged, cut off, or something else altogether. */

/** Thrown when a file does not conform to the format. */
export class BoltCorruptionError extends Error {
  override readonly name = "BoltCorruptionError";
  /** Where, in bytes from the start of the file. */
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
