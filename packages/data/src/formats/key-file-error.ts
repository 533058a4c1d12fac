/** The error for a file of keys that cannot be read. */

const quotedLengthMax = 80;

/** An error in a key file, with its line and cause. The message has no control characters, whatever the file holds. */
export class KeyFileError extends Error {
  override readonly name = "KeyFileError";
  /** The faulty line, counted from 1. */
  readonly line: number;

  constructor(line: number, reason: string) {
    super(`line ${line}: ${reason.replace(/\p{Cc}/gu, "\ufffd")}`);
    this.line = line;
  }
}

/** Quotes the start of a text for an error message. */
export function quoted(text: string): string {
  return JSON.stringify(text.slice(0, quotedLengthMax)) + (text.length > quotedLengthMax ? "..." : "");
}
