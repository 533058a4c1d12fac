/**
 * Buffers stdout and stderr until the end of the event loop iteration, so that printing a hundred thousand keys takes
 * few writes, and the order between the two streams is kept. A stream that fails, because its pipe is closed or its
 * disk is full, discards all later output.
 */
import { writeSync } from "node:fs";
import { commandError, ExitError, exitCodes, type Piece } from "../ports/index.ts";
import { bytesOf, fileErrorText } from "../text/index.ts";

const waitingBytesMax = 65_536;
const retryMs = 5;

/** Buffers standard output and standard error. */
export class Output {
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #stream: 1 | 2 = 1;
  #isScheduled = false;
  readonly #failedStreams = new Set<1 | 2>();
  readonly #onError: (error: ExitError) => void;

  /** `onError` is called when standard output fails, or when the pipe of either stream is closed. */
  constructor(onError: (error: ExitError) => void) {
    this.#onError = onError;
  }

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
    const stream = this.#stream;
    if (this.#failedStreams.has(stream)) return;

    try {
      for (let at = 0; at < bytes.length; ) at += writeSome(stream, bytes.subarray(at));
    } catch (error) {
      this.#failedStreams.add(stream);
      const failure = Object.assign(error as Error & { code?: string }, { path: "/dev/stdout" });
      if (failure.code === "EPIPE") this.#onError(new ExitError(exitCodes.brokenPipe));
      else if (stream === 1) this.#onError(commandError(fileErrorText(failure)));
    }
  }
}

function writeSome(stream: number, bytes: Uint8Array): number {
  try {
    return writeSync(stream, bytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
    // The pipe is full, and another process has made it non-blocking. Sleep briefly before the caller retries the
    // write.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
    return 0;
  }
}
