/**
 * The audit log's destination. A regular file is rotated by size, and fsynced in the background a second after a write,
 * and when it is rotated or closed. Anything else (standard output, a pipe, a device) is only written to.
 *
 * Another program may move, delete or truncate the file at any time. The path is checked before each write, so that
 * lines go to the current file, and after each write. Lines that are missing from the rotated copy are written again,
 * or else counted as lost.
 */
import {
  closeSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import type { AuditSink, LogRotation } from "../../ports/index.ts";
import { piecesOf, rotatedFilesOf } from "./rotated-files.ts";
import { RotatingFile, type RotatingFileOptions } from "./rotating-file.ts";
import { WrittenTail } from "./written-tail.ts";

const standardOutput = 1;
const newline = 0x0a;
const syncDelayMs = 1_000;
/**
 * Delay before a missing log file is recreated. logrotate creates a new file right after it renames the old one, and
 * would move aside a file that we had created first.
 */
const creationDelayMs = 50;
/** The time allowed for a compressor such as gzip to delete a rotated file, after it has read all of it. */
const deletionDelayMs = 2_000;

/** The path (or `stdout`), the rotation limits, and a callback for failures of rotation and fsync. */
export interface AuditFileOptions extends Pick<RotatingFileOptions, "onFailure"> {
  readonly path: string;
  readonly rotation: LogRotation;
  /** Called with the number of lines that were lost, or may have been lost, when another program rotated the file. */
  readonly onLost?: (count: number) => void;
}

/** Writes audit lines with blocking system calls. */
export class AuditFile implements AuditSink {
  failure: string | undefined;
  readonly #path: string;
  /** Rotates the file by size. Undefined unless the destination is a regular file that was given by path. */
  readonly #rotating: RotatingFile | undefined;
  readonly #onFailure: (error: unknown) => void;
  readonly #onLost: (count: number) => void;
  #descriptor: number | undefined;
  #inode = 0;
  /** Tracks the writes to the current file; undefined unless that is a regular file. */
  #tail: WrittenTail | undefined;
  #missingSinceMs: number | undefined;
  #isClosing = false;
  /** The timer of the delayed fsync. It is set by a write, and cleared when the fsync starts. */
  #syncTimer: NodeJS.Timeout | undefined;
  /**
   * Promise chain that serializes fsyncs, the recovery of lines lost to rotation, and the closing of descriptors, so
   * that no descriptor is closed while it is in use.
   */
  #syncing: Promise<void> = Promise.resolve();
  #queue: Buffer[] = [];
  #queuedBytes = 0;

  /** Opens or creates the file, readable only by its owner. Throws if that fails. */
  constructor(options: AuditFileOptions) {
    this.#path = options.path;
    this.#onFailure = options.onFailure ?? (() => {});
    this.#onLost = options.onLost ?? (() => {});
    this.#descriptor = options.path === "stdout" ? standardOutput : openForLines(options.path);
    if (options.path === "stdout" || options.path.startsWith("/dev/std") || !fstatSync(this.#descriptor).isFile())
      return;
    this.#track(this.#descriptor);
    const file = { write: (text: string) => this.#enqueue(text), reopen: () => this.#reopen(), end() {} };
    this.#rotating = new RotatingFile(file, options);
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  append(lines: string): void {
    // Bypass `#rotating` while earlier lines are still queued: lines that cannot be written must not count towards
    // rotation, which deletes old files.
    if (this.#rotating === undefined || this.#queuedBytes > 0) this.#enqueue(lines);
    else this.#rotating.write(lines);
    this.retry();
  }

  retry(): void {
    try {
      if (this.#descriptor === undefined) throw new Error("the file is closed");
      do {
        if (this.#rotating !== undefined) this.#followPath();
        if (this.#queue.length > 0) this.#writeFirst(this.#descriptor);
      } while (this.#queue.length > 0);
      this.failure = undefined;
    } catch (error) {
      this.failure = (error as Error).message;
    }
  }

  files(): AsyncIterable<AsyncIterable<string>> | undefined {
    return this.#rotating === undefined ? undefined : filesOf(this.#path);
  }

  /** Prepares for `close`. Resolves once any lines that are missing from a rotated copy have been written again. */
  async settle(): Promise<void> {
    this.#isClosing = true;
    this.retry();
    await this.#syncing;
  }

  close(): void {
    this.#isClosing = true;
    this.retry();
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    clearTimeout(this.#syncTimer);
    if (descriptor === undefined || descriptor === standardOutput) return;
    try {
      // Sync here, because the process may exit before a background fsync has run.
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
      // Detect a truncation since the last write, and write any recovered lines that are still queued.
      this.retry();
      return this.#descriptor === undefined ? undefined : promisify(fsync)(this.#descriptor);
    };
    this.#syncTimer ??= setTimeout(() => this.#inBackground(sync), syncDelayMs).unref();
  }

  #enqueue(lines: string): void {
    // Avoid Node's Buffer pool: while writes fail, each queued line would keep a whole slab of the pool alive.
    const bytes = Buffer.allocUnsafeSlow(Buffer.byteLength(lines));
    bytes.write(lines);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
  }

  #writeFirst(descriptor: number): void {
    const bytes = this.#queue[0]!;
    const count = writeSync(descriptor, bytes);
    if (this.#rotating !== undefined) this.#scheduleSync();
    // When the disk fills up, a line may be written only in part. Remove that part, because the rest may go to another
    // file.
    const isCut = count < bytes.length && this.#rotating !== undefined;
    const kept = isCut ? bytes.subarray(0, count).lastIndexOf(newline) + 1 : count;
    if (kept < count) ftruncateSync(descriptor, fstatSync(descriptor).size - (count - kept));
    this.#queuedBytes -= kept;
    if (kept === bytes.length) this.#queue.shift();
    else this.#queue[0] = bytes.subarray(kept);
    if (this.#rotating !== undefined && kept > 0) this.#confirm(descriptor, bytes.subarray(0, kept));
    if (isCut) throw new Error("no space left for the file");
  }

  /**
   * Reopens the path if the file was replaced, and recovers lines if it was truncated. Throws if there is no file to
   * write to yet.
   */
  #followPath(): void {
    const found = statSync(this.#path, { throwIfNoEntry: false });
    if (found === undefined) {
      this.#missingSinceMs ??= performance.now();
      if (!this.#isClosing && performance.now() - this.#missingSinceMs < creationDelayMs)
        throw new Error("the file is being rotated");
    }
    if (found?.ino !== this.#inode) this.#reopen();
    else if (found.size < this.#tail!.sizeBytes) this.#recoverTruncated();
  }

  /** Records lines that were just written, and checks whether a rotation has overlapped with the write. */
  #confirm(descriptor: number, lines: Buffer): void {
    const tail = this.#tail!;
    const safeBytes = tail.sizeBytes;
    const found = statSync(this.#path, { throwIfNoEntry: false });
    // If the file's size equals the size of this write, the file was truncated just before the write.
    if (found?.ino === this.#inode && safeBytes > 0 && found.size === lines.length) return this.#recoverTruncated();
    tail.add(lines);
    if (found?.ino === this.#inode) return;
    // The descriptor stays open during this delay, because closing it is queued behind this task.
    this.#inBackground(async () => {
      await delay(deletionDelayMs);
      if (fstatSync(descriptor).nlink === 0) await this.#recover(tail, safeBytes);
    });
  }

  #recoverTruncated(): void {
    const tail = this.#tail!;
    this.#track(this.#descriptor!);
    this.#inBackground(() => this.#recover(tail, 0));
  }

  async #recover(tail: WrittenTail, safeBytes: number): Promise<void> {
    const { lines, lostCount } = await tail.lossIn(this.#path, safeBytes);
    if (lostCount > 0) this.#onLost(lostCount);
    if (lines.length === 0) return;
    this.#enqueue(lines.toString());
    this.#scheduleSync();
    this.retry();
  }

  #track(descriptor: number): void {
    const { ino, size } = fstatSync(descriptor);
    this.#inode = ino;
    this.#tail = new WrittenTail(descriptor, size);
    this.#missingSinceMs = undefined;
  }

  #reopen(): void {
    const old = this.#descriptor;
    if (old === undefined) return;
    this.#descriptor = openForLines(this.#path);
    this.#track(this.#descriptor);
    this.#inBackground(() => promisify(fsync)(old).finally(() => closeSync(old)));
  }
}

/**
 * Opens a file for appending, and adds a newline if a power failure cut off the last line. A regular file is opened for
 * reading too.
 */
function openForLines(path: string): number {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isFile() === false) return openSync(path, "a");
  const descriptor = openSync(path, "a+", 0o600);
  const { size } = fstatSync(descriptor);
  const last = Buffer.alloc(1);
  if (size > 0 && readSync(descriptor, last, 0, 1, size - 1) === 1 && last[0] !== newline) writeSync(descriptor, "\n");
  return descriptor;
}

async function* filesOf(path: string): AsyncGenerator<AsyncIterable<string>> {
  yield piecesOf(path);
  // List the rotated files only after the current file is read, so that a concurrent rotation cannot hide a file.
  for (const file of await rotatedFilesOf(path)) yield piecesOf(file);
}
