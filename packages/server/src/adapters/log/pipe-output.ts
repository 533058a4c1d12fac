/**
 * Writes log lines to a pipe, socket or terminal without waiting for its reader, which may hang. A line is written at
 * once if there is room. Otherwise it is buffered and retried, or dropped and counted if the buffer is full.
 */
import { closeSync, constants, fstatSync, openSync, statSync, writeSync } from "node:fs";
import { isatty } from "node:tty";
import type { LogTarget } from "./journal-output.ts";

const retryMs = 10;
/** Number of retries for which an exiting process waits, so that a slow reader still gets the reason for the exit. */
const exitRetriesMax = 100;

/** The size of the buffer, and what to do once it has overflowed. */
export interface PipeOutputOptions {
  readonly heldBytesMax: number;
  /** Called with the number of dropped lines when the reader has caught up. */
  onDropped(count: number): void;
}

/** Opens stdout (1), stderr (2) or a path. Returns undefined if it has no reader to wait for, as with a file. */
export function openPipeOutput(target: 1 | 2 | string, options: PipeOutputOptions): LogTarget | undefined {
  if (typeof target === "string") {
    if (statSync(target, { throwIfNoEntry: false })?.isFIFO() !== true) return undefined;

    // A named pipe that is opened for reading too needs no reader yet.
    return new PipeOutput(openSync(target, constants.O_RDWR | constants.O_NONBLOCK), options);
  }

  const stats = fstatSync(target);
  const hasReader = stats.isFIFO() || stats.isSocket() || isatty(target);
  return hasReader ? new PipeOutput(nonBlocking(target), options) : undefined;
}

function nonBlocking(descriptor: 1 | 2): number {
  try {
    // Prefer a new descriptor: other processes share the mode of the inherited one, and can change it.
    return openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    // Node makes a pipe or socket non-blocking when it creates the stream.
    return (descriptor === 1 ? process.stdout : process.stderr).fd;
  }
}

class PipeOutput implements LogTarget {
  readonly #descriptor: number;
  readonly #options: PipeOutputOptions;
  readonly #held: Buffer[] = [];
  #heldBytes = 0;
  #droppedCount = 0;
  #retry: NodeJS.Timeout | undefined;

  constructor(descriptor: number, options: PipeOutputOptions) {
    this.#descriptor = descriptor;
    this.#options = options;
  }

  write(text: string): void {
    if (this.#heldBytes < this.#options.heldBytesMax) {
      const line = Buffer.from(text);
      this.#held.push(line);
      this.#heldBytes += line.length;
    } else this.#droppedCount++;

    this.#flush();
  }

  end(): void {
    this.#drain();
    this.#stopRetrying();
    if (this.#descriptor > 2) closeSync(this.#descriptor);
  }

  #flush(): void {
    if (!this.#writeHeld()) return this.#startRetrying();
    this.#stopRetrying();

    const count = this.#droppedCount;
    this.#droppedCount = 0;
    if (count > 0) this.#options.onDropped(count);
  }

  /** Writes as much as fits, and returns whether the buffer is empty. */
  #writeHeld(): boolean {
    for (let line = this.#held[0]; line !== undefined; line = this.#held[0]) {
      let count = line.length;
      try {
        count = writeSync(this.#descriptor, line);
      } catch (error) {
        // Any other error means that the reader is gone, so the line is discarded.
        if ((error as NodeJS.ErrnoException).code === "EAGAIN") return false;
      }

      this.#heldBytes -= count;
      if (count === line.length) this.#held.shift();
      else this.#held[0] = line.subarray(count);
    }
    return true;
  }

  #startRetrying(): void {
    if (this.#retry !== undefined) return;
    this.#retry = setInterval(() => this.#flush(), retryMs).unref();
    process.on("exit", this.#drain);
  }

  #stopRetrying(): void {
    clearInterval(this.#retry);
    this.#retry = undefined;
    process.off("exit", this.#drain);
  }

  readonly #drain = (): void => {
    const never = new Int32Array(new SharedArrayBuffer(4));
    for (let retries = 0; retries < exitRetriesMax && !this.#writeHeld(); retries++) Atomics.wait(never, 0, 0, retryMs);
  };
}
