/**
 * Buffers stdout and stderr until the end of the event loop iteration, so that printing a hundred thousand keys takes few
 * writes, and the order between the two streams is kept. A closed pipe ends the process, as with other Unix tools.
 */
import { writeSync } from "node:fs";
import type { Piece } from "../ports/index.ts";
import { bytesOf } from "../text/index.ts";

const waitingBytesMax = 65_536;
/** The exit code after a broken pipe: 128 plus the number of SIGPIPE. */
const brokenPipeCode = 141;
const retryMs = 5;

/** Buffers standard output and standard error. */
export class Output {
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #stream: 1 | 2 = 1;
  #isScheduled = false;

  /** Writes to standard output (1) or error (2). */
  write(stream: 1 | 2, piece: Piece): void {
    const bytes = typeof piece === "string" ? bytesOf(piece) : piece;
    if (stream !== this.#stream) this.flush();
    this.#stream = stream;
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;

    if (this.#waitingBytes >= waitingBytesMax) this.flush();
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      setImmediate(() => this.flush());
    }
  }

  /** Writes all buffered output synchronously. */
  flush(): void {
    this.#isScheduled = false;
    const bytes = this.#waiting.length === 1 ? this.#waiting[0]! : Buffer.concat(this.#waiting);
    this.#waiting = [];
    this.#waitingBytes = 0;
    for (let at = 0; at < bytes.length; ) at += writeSome(this.#stream, bytes.subarray(at));
  }
}

function writeSome(stream: number, bytes: Uint8Array): number {
  try {
    return writeSync(stream, bytes);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    if (code === "EPIPE") process.exit(brokenPipeCode);
    if (code !== "EAGAIN") throw error;
    // The pipe is full, and another process has made it non-blocking. Sleep briefly before the caller retries the write.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
    return 0;
  }
}
