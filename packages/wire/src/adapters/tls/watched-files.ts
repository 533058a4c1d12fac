/**
 * Caches the parsed content of files and reloads it when one changes. If the files cannot be read or parsed, for
 * example while they are being replaced, the previous content stays in effect.
 */
import { type Stats, statSync } from "node:fs";
import { systemPath } from "../system-path.ts";

/** Holds a value of type `T` that is parsed from a set of files. */
export class WatchedFiles<T> {
  readonly #files: readonly string[];
  readonly #read: () => T;
  #fingerprint: string;
  #value: T;

  /** Calls `read` to load the initial value, and throws if `read` throws. */
  constructor(files: readonly string[], read: () => T) {
    this.#files = files;
    this.#read = read;
    this.#fingerprint = this.#readFingerprint();
    this.#value = read();
  }

  /** The value from the last successful read. */
  get value(): T {
    return this.#value;
  }

  /** Reloads changed files and returns true if there is a new value. Throws if they changed and are unusable. */
  refresh(): boolean {
    const fingerprint = this.#readFingerprint();
    if (fingerprint === this.#fingerprint) return false;
    const value = this.#read();
    // If the files changed during the read, discard the value, because it may be inconsistent.
    if (this.#readFingerprint() !== fingerprint) return false;
    this.#value = value;
    this.#fingerprint = fingerprint;
    return true;
  }

  /**
   * Returns a string that changes when a file or its symlink changes. Pipes are ignored, because they can be read only
   * once.
   */
  #readFingerprint(): string {
    return this.#files
      .map((file) => statSync(systemPath(file), { throwIfNoEntry: false }))
      .filter((status): status is Stats => status?.isFile() === true)
      .map(({ ino, size, mtimeMs, ctimeMs }) => `${ino} ${size} ${mtimeMs} ${ctimeMs}`)
      .join(",");
  }
}
