/**
 * Size-based log rotation, as lumberjack does for etcd: `etcd.log` is renamed to `etcd-2026-01-31T12-00-00.000.log` in
 * the same directory, plus `.gz` if compressed. A file that cannot be rotated or removed stays in place; the failure is
 * reported and logging continues.
 */
import {
  chmodSync,
  chownSync,
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  mkdirSync,
  openSync,
  renameSync,
  statSync,
} from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import type { LogRotation } from "../../ports/index.ts";
import type { LogTarget } from "./journal-output.ts";

/** A log file that can be reopened by its path. */
export interface ReopenableFile extends LogTarget {
  reopen(): void;
}

const dayMs = 24 * 3_600_000;
const compressedSuffix = ".gz";

/** Path, rotation limits and failure callback of a `RotatingFile`. */
export interface RotatingFileOptions {
  readonly path: string;
  readonly rotation: LogRotation;
  /** Called when rotating, compressing or removing fails; never from within `write`. */
  readonly onFailure?: (error: unknown) => void;
}

/** Writes log lines to a file, rotates it, and prunes old backups. */
export class RotatingFile implements LogTarget {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #file: ReopenableFile;
  readonly #onFailure: (error: unknown) => void;
  #sizeBytes: number;
  /** Promise chain that serializes the pruning and compression of backups. */
  #tidying: Promise<void> = Promise.resolve();

  constructor(file: ReopenableFile, { path, rotation, onFailure = () => {} }: RotatingFileOptions) {
    this.#onFailure = onFailure;
    this.#file = file;
    this.#path = path;
    this.#rotation = rotation;
    this.#sizeBytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  }

  write(text: string): void {
    const bytes = Buffer.byteLength(text);
    if (this.#sizeBytes > 0 && this.#sizeBytes + bytes > this.#rotation.sizeBytesMax) this.#rotate();
    this.#sizeBytes += bytes;
    this.#file.write(text);
  }

  end(): void {
    this.#file.end();
  }

  /** Resolves when pending compression and removal of backups has finished. */
  tidied(): Promise<void> {
    return this.#tidying;
  }

  #rotate(): void {
    // Reset first, so that a failed rotation is retried only after another `sizeBytesMax` bytes.
    this.#sizeBytes = 0;
    try {
      this.#switchFile();
      this.#tidying = this.#tidying.then(() => this.#tidy()).catch(this.#onFailure);
    } catch (error) {
      this.#tidying = this.#tidying.then(() => this.#onFailure(error));
    }
  }

  /**
   * Renames the file and opens a new one. Lines that were buffered because the disk is full are not flushed first,
   * because pino's `flushSync` would retry them forever. They go to the new file instead.
   */
  #switchFile(): void {
    // The file may have been deleted to free space.
    if (!existsSync(this.#path)) {
      createLogFile(this.#path);
      this.#file.reopen();
      return;
    }

    const backup = this.#freePath();
    renameSync(this.#path, backup);

    try {
      createLike(this.#path, backup);
      this.#file.reopen();
    } catch (error) {
      // Writes still go to the old file, so restore its name.
      renameSync(backup, this.#path);
      throw error;
    }
  }

  /** Returns an unused backup path, stamped with the current time or the next free millisecond. */
  #freePath(): string {
    for (let ms = Date.now(); ; ms++) {
      const path = `${this.#stem}${stampOf(new Date(ms), this.#rotation)}${extname(this.#path)}`;
      if (!existsSync(path) && !existsSync(path + compressedSuffix)) return path;
    }
  }

  get #stem(): string {
    return `${this.#path.slice(0, this.#path.length - extname(this.#path).length)}-`;
  }

  /** Removes backups beyond the count or age limit, and compresses the rest if compression is on. */
  async #tidy(): Promise<void> {
    const { backupsMax, ageDaysMax, compresses } = this.#rotation;
    const folder = dirname(this.#path);
    const prefix = basename(this.#stem);
    const stamped = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})/;
    const backups = (await readdir(folder))
      .filter((name) => name.startsWith(prefix) && stamped.test(name.slice(prefix.length)))
      .sort()
      .reverse();

    const oldestMs = ageDaysMax > 0 ? Date.now() - ageDaysMax * dayMs : Number.NEGATIVE_INFINITY;
    const plain: string[] = [];
    for (const [position, name] of backups.entries()) {
      const [, day, hour, minute, second] = stamped.exec(name.slice(prefix.length))!;
      const zone = this.#rotation.usesLocalTime ? "" : "Z";
      const isTooOld = Date.parse(`${day}T${hour}:${minute}:${second}${zone}`) < oldestMs;
      const path = join(folder, name);
      if (isTooOld || (backupsMax > 0 && position >= backupsMax)) await rm(path, { force: true });
      else if (compresses && !name.endsWith(compressedSuffix)) plain.push(path);
    }

    // Compress only after old backups have been removed, because removing them frees the space that compression needs.
    for (const path of plain) await compress(path);
  }
}

/**
 * Creates a log file and its directory, unless the file exists. Only its owner may read it, because logs contain key
 * names.
 */
export function createLogFile(path: string): void {
  if (existsSync(path)) return;

  mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
  closeSync(openSync(path, "a", 0o600));
}

/**
 * Creates a file with the mode and owner of `model`, as far as this process may set them. Leaves an existing file
 * alone.
 */
function createLike(path: string, model: string): void {
  if (existsSync(path)) return;

  const { mode, uid, gid } = statSync(model);
  createLogFile(path);
  try {
    chmodSync(path, mode);
    chownSync(path, uid, gid);
  } catch {
    // Only root may change a file's owner, and some file systems have no modes.
  }
}

/** Replaces a file with its gzipped copy. On failure, keeps the file and removes the partial copy. */
async function compress(path: string): Promise<void> {
  try {
    createLike(path + compressedSuffix, path);
    await pipeline(createReadStream(path), createGzip(), createWriteStream(path + compressedSuffix));
  } catch (error) {
    await rm(path + compressedSuffix, { force: true });
    throw error;
  }
  await rm(path);
}

/** Formats the timestamp used in backup file names. */
function stampOf(date: Date, { usesLocalTime }: LogRotation): string {
  const shown = usesLocalTime ? new Date(date.getTime() - date.getTimezoneOffset() * 60_000) : date;
  return shown.toISOString().slice(0, -1).replaceAll(":", "-");
}
