/**
 * The audit log's destination. A regular file is rotated by size, and is opened again within a second if another program moves or
 * deletes it. It is fsynced in the background a second after a write, and when it is rotated or closed. Anything else (standard
 * output, a pipe, a device) is only written to.
 */
import {
  closeSync,
  createReadStream,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import { readdir } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { promisify } from "node:util";
import type { AuditSink, LogRotation } from "../../ports/index.ts";
import { RotatingFile, type RotatingFileOptions } from "./rotating-file.ts";

const standardOutput = 1;
const newline = 0x0a;
const pathCheckIntervalMs = 1_000;
const syncDelayMs = 1_000;
const readBytes = 256 * 1024;

/** The path (or `stdout`), the rotation limits, and a callback for failures of rotation and fsync. */
export interface AuditFileOptions extends Pick<RotatingFileOptions, "onFailure"> {
  readonly path: string;
  readonly rotation: LogRotation;
}

/** Writes audit lines with blocking system calls. */
export class AuditFile implements AuditSink {
  failure: string | undefined;
  readonly #path: string;
  /** Undefined unless the destination is a regular file that was given by path. */
  readonly #rotating: RotatingFile | undefined;
  readonly #onFailure: (error: unknown) => void;
  #descriptor: number | undefined;
  /** Set from a write until its fsync starts. */
  #syncTimer: NodeJS.Timeout | undefined;
  /** Serializes the fsyncs and the closing of descriptors, so that none is closed while it is in use. */
  #syncing: Promise<void> = Promise.resolve();
  #queue: Buffer[] = [];
  #queuedBytes = 0;
  #pathCheckedMs = 0;

  /** Opens or creates the file, readable only by its owner. Throws if that fails. */
  constructor(options: AuditFileOptions) {
    this.#path = options.path;
    this.#onFailure = options.onFailure ?? (() => {});
    this.#descriptor = options.path === "stdout" ? standardOutput : openForLines(options.path);
    if (options.path === "stdout" || options.path.startsWith("/dev/std") || !fstatSync(this.#descriptor).isFile())
      return;
    const file = { write: (text: string) => this.#enqueue(text), reopen: () => this.#reopen(), end() {} };
    this.#rotating = new RotatingFile(file, options);
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  append(lines: string): void {
    // Lines that cannot be written must not count towards rotation, which deletes old files.
    if (this.#rotating === undefined || this.#queuedBytes > 0) this.#enqueue(lines);
    else this.#rotating.write(lines);
    this.retry();
  }

  retry(): void {
    try {
      if (this.#descriptor === undefined) throw new Error("the file is closed");
      if (this.#rotating !== undefined) this.#followPath(this.#descriptor);
      while (this.#queue.length > 0) this.#writeFirst(this.#descriptor);
      this.failure = undefined;
    } catch (error) {
      this.failure = (error as Error).message;
    }
  }

  files(): AsyncIterable<AsyncIterable<string>> | undefined {
    return this.#rotating === undefined ? undefined : filesOf(this.#path);
  }

  close(): void {
    this.retry();
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    clearTimeout(this.#syncTimer);
    if (descriptor === undefined || descriptor === standardOutput) return;
    try {
      // The process may exit before a background fsync has run.
      if (this.#rotating !== undefined) fsyncSync(descriptor);
    } catch (error) {
      this.#onFailure(error);
    }
    this.#inBackground(() => closeSync(descriptor));
  }

  #inBackground(work: () => void | Promise<void>): void {
    this.#syncing = this.#syncing.then(work).catch(this.#onFailure);
  }

  #scheduleSync(): void {
    const sync = () => {
      this.#syncTimer = undefined;
      return this.#descriptor === undefined ? undefined : promisify(fsync)(this.#descriptor);
    };
    this.#syncTimer ??= setTimeout(() => this.#inBackground(sync), syncDelayMs).unref();
  }

  #enqueue(lines: string): void {
    const bytes = Buffer.from(lines);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
  }

  #writeFirst(descriptor: number): void {
    const bytes = this.#queue[0]!;
    const count = writeSync(descriptor, bytes);
    if (this.#rotating !== undefined) this.#scheduleSync();
    // A disk that fills up takes part of a line. Remove that part, because the rest may go to another file.
    const isCut = count < bytes.length && this.#rotating !== undefined;
    const kept = isCut ? bytes.subarray(0, count).lastIndexOf(newline) + 1 : count;
    if (kept < count) ftruncateSync(descriptor, fstatSync(descriptor).size - (count - kept));
    this.#queuedBytes -= kept;
    if (kept === bytes.length) this.#queue.shift();
    else this.#queue[0] = bytes.subarray(kept);
    if (isCut) throw new Error("no space left for the file");
  }

  #followPath(descriptor: number): void {
    if (performance.now() - this.#pathCheckedMs < pathCheckIntervalMs) return;
    this.#pathCheckedMs = performance.now();
    try {
      if (statSync(this.#path, { throwIfNoEntry: false })?.ino !== fstatSync(descriptor).ino) this.#reopen();
    } catch (error) {
      // A moved file still takes lines, but those written to a deleted one would be lost.
      if (fstatSync(descriptor).nlink > 0) return;
      this.#pathCheckedMs = 0;
      throw error;
    }
  }

  #reopen(): void {
    const old = this.#descriptor;
    if (old === undefined) return;
    this.#descriptor = openForLines(this.#path);
    this.#inBackground(() => promisify(fsync)(old).finally(() => closeSync(old)));
  }
}

/** Opens a file for appending, and ends a last line that a power failure has cut off. */
function openForLines(path: string): number {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined || !found.isFile() || found.size === 0) return openSync(path, "a", 0o600);
  const descriptor = openSync(path, "a+");
  const last = Buffer.alloc(1);
  if (readSync(descriptor, last, 0, 1, found.size - 1) === 1 && last[0] !== newline) writeSync(descriptor, "\n");
  return descriptor;
}

async function* filesOf(path: string): AsyncGenerator<AsyncIterable<string>> {
  yield piecesOf(path);
  // Listed afterwards, so that a rotation meanwhile hides no file.
  const stem = `${basename(path, extname(path))}-`;
  const isRotated = (name: string) =>
    name.startsWith(stem) && name.endsWith(extname(path)) && /^\d{4}-\d\d-\d\dT/.test(name.slice(stem.length));
  const names = (await readdir(dirname(path))).filter(isRotated).sort().reverse();
  for (const name of names) yield piecesOf(join(dirname(path), name));
}

async function* piecesOf(path: string): AsyncGenerator<string> {
  let rest = "";
  try {
    for await (const chunk of createReadStream(path, { encoding: "utf8", highWaterMark: readBytes })) {
      const text = rest + (chunk as string);
      const end = text.lastIndexOf("\n") + 1;
      rest = text.slice(end);
      yield text.slice(0, end);
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}
