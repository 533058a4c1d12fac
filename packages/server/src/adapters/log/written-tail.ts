/**
 * Remembers the end of a log file, to find the lines that a copy of the file lacks. logrotate copies or compresses a
 * file without a lock, and then truncates or deletes it, which destroys what was written in between.
 */
import { readSync } from "node:fs";
import { piecesOf, rotatedFilesOf } from "./rotated-files.ts";

const newline = 0x0a;
const keptBytes = 2 * 1024 * 1024;
/**
 * Number of leading bytes that are compared to recognize a copy of the file. They include the first line's time and
 * member.
 */
const headBytes = 64;
/**
 * Maximum number of rotated files that are searched for the copy. The copy is the newest file, unless more rotations
 * have followed.
 */
const candidatesMax = 4;

/** Describes the lines that a rotation has destroyed. */
export interface Loss {
  /** The lines that are missing from the rotated copy but are still in memory, so that they can be written again. */
  readonly lines: Buffer;
  /**
   * Estimated number of lost lines that cannot be written again. If no rotated copy is found, this counts the lines in
   * memory that may be lost.
   */
  readonly lostCount: number;
}

/**
 * Tracks one log file: its size, its first bytes, and the last 2 MiB or so of the lines that this process wrote to it.
 */
export class WrittenTail {
  #sizeBytes: number;
  #head: Buffer;
  readonly #buffer = Buffer.allocUnsafeSlow(2 * keptBytes);
  #length = 0;

  /** `descriptor` must be open for reading, unless the file is empty. */
  constructor(descriptor: number, sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
    const head = Buffer.alloc(headBytes);
    this.#head = headOf(head.subarray(0, sizeBytes === 0 ? 0 : readSync(descriptor, head, 0, headBytes, 0)));
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Stores a copy of whole lines that were just appended to the file. */
  add(lines: Buffer): void {
    if (this.#sizeBytes === 0) this.#head = headOf(lines);
    this.#sizeBytes += lines.length;
    if (lines.length > keptBytes) this.#length = 0;
    const added = lastLines(lines);
    if (this.#length + added.length > this.#buffer.length)
      this.#length = lastLines(this.#buffer.subarray(0, this.#length)).copy(this.#buffer);
    this.#length += added.copy(this.#buffer, this.#length);
  }

  /**
   * Returns the lines that are missing from the rotated copy of `path`, and the number of lines that cannot be
   * recovered. If no copy is found, the lines in memory that follow offset `safeBytes` count as lost.
   */
  async lossIn(path: string, safeBytes: number): Promise<Loss> {
    const copiedBytes = await this.#sizeOfCopy(path).catch(() => undefined);
    const start = this.#sizeBytes - this.#length;
    const missing = this.#buffer.subarray(Math.max(0, (copiedBytes ?? safeBytes) - start), this.#length);
    let count = 0;
    for (let at = missing.indexOf(newline); at >= 0; at = missing.indexOf(newline, at + 1)) count++;
    if (copiedBytes === undefined) return { lines: Buffer.alloc(0), lostCount: count };
    const forgottenBytes = Math.max(0, start - copiedBytes);
    return { lines: missing, lostCount: Math.ceil((forgottenBytes * (count || 1)) / (missing.length || headBytes)) };
  }

  /** Returns the size in bytes of the whole lines in the rotated copy, or undefined if no copy is found. */
  async #sizeOfCopy(path: string): Promise<number | undefined> {
    for (const file of (await rotatedFilesOf(path)).slice(0, candidatesMax)) {
      let sizeBytes = 0;
      for await (const piece of piecesOf(file)) {
        if (sizeBytes === 0 && !Buffer.from(piece).subarray(0, this.#head.length).equals(this.#head)) break;
        sizeBytes += Buffer.byteLength(piece);
      }
      if (sizeBytes > 0) return sizeBytes;
    }
    return undefined;
  }
}

/** Returns the whole lines within the last `keptBytes`. */
function lastLines(lines: Buffer): Buffer {
  return lines.length <= keptBytes ? lines : lines.subarray(lines.indexOf(newline, lines.length - keptBytes - 1) + 1);
}

/** Returns a copy of the start of the first line. */
function headOf(lines: Buffer): Buffer {
  return Buffer.from(lines.subarray(0, Math.min(headBytes, lines.indexOf(newline) + 1 || headBytes)));
}
