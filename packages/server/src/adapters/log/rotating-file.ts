/**
 * A log file that is put aside when it grows too large, as lumberjack does it for etcd: `etcd.log` becomes
 * `etcd-2026-01-31T12-00-00.000.log` beside it, with `.gz` behind when it is compressed. What cannot be put aside or removed stays
 * where it is; the failure is reported, and the log goes on.
 */
import { createReadStream, createWriteStream, existsSync, renameSync, statSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import type { LogRotation } from "../../ports/index.ts";
import type { LogTarget } from "./journal-output.ts";

/** An open file that can be opened anew at its path. */
export interface ReopenableFile extends LogTarget {
  reopen(): void;
}

const dayMs = 24 * 3_600_000;
const compressedSuffix = ".gz";

/** The file, its bounds, and who learns of failures. */
export interface RotatingFileOptions {
  readonly path: string;
  readonly rotation: LogRotation;
  /** Called when rotating, compressing or removing fails; never from within `write`. */
  readonly onFailure?: (error: unknown) => void;
}

/** Takes the lines of the log, and keeps the files within their bounds. */
export class RotatingFile implements LogTarget {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #file: ReopenableFile;
  readonly #onFailure: (error: unknown) => void;
  #sizeBytes: number;
  /** Old files are dealt with one time after the other. */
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

  /** Resolves when the old files are compressed and removed as they should be. */
  tidied(): Promise<void> {
    return this.#tidying;
  }

  #rotate(): void {
    // Whatever happens, the next attempt is made when as much again was written.
    this.#sizeBytes = 0;
    try {
      this.#switchFile();
      this.#tidying = this.#tidying.then(() => this.#tidy()).catch(this.#onFailure);
    } catch (error) {
      this.#tidying = this.#tidying.then(() => this.#onFailure(error));
    }
  }

  /** Lines that a full disk did not take go to the new file: pino's `flushSync` would retry them forever. */
  #switchFile(): void {
    // Somebody may have removed the file to free space.
    if (!existsSync(this.#path)) {
      this.#file.reopen();
      return;
    }
    const backup = this.#freePath();
    renameSync(this.#path, backup);
    try {
      this.#file.reopen();
    } catch (error) {
      // The old file is still the one that is written to.
      renameSync(backup, this.#path);
      throw error;
    }
  }

  /** Returns where the file goes: under the present time, or the next millisecond that no other file has. */
  #freePath(): string {
    for (let ms = Date.now(); ; ms++) {
      const path = `${this.#stem}${stampOf(new Date(ms), this.#rotation)}${extname(this.#path)}`;
      if (!existsSync(path) && !existsSync(path + compressedSuffix)) return path;
    }
  }

  get #stem(): string {
    return `${this.#path.slice(0, this.#path.length - extname(this.#path).length)}-`;
  }

  /** Removes old files that are too many or too old, and compresses the others. */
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
    // Removing comes first: it frees the space that compressing needs.
    for (const path of plain) await compress(path);
  }
}

/** Replaces a file by its compressed form; on failure the file stays, and no partial copy does. */
async function compress(path: string): Promise<void> {
  try {
    await pipeline(createReadStream(path), createGzip(), createWriteStream(path + compressedSuffix));
  } catch (error) {
    await rm(path + compressedSuffix, { force: true });
    throw error;
  }
  await rm(path);
}

/** Returns a time as it stands in the names of old files. */
function stampOf(date: Date, { usesLocalTime }: LogRotation): string {
  const shown = usesLocalTime ? new Date(date.getTime() - date.getTimezoneOffset() * 60_000) : date;
  return shown.toISOString().slice(0, -1).replaceAll(":", "-");
}
