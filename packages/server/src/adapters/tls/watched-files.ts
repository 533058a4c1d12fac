/**
 * The contents of files, read again when one of them changes. Files that cannot be read or used, as while they are being
 * replaced, leave in force what was read before.
 */
import { statSync } from "node:fs";

/** `T`: what the files hold. */
export class WatchedFiles<T> {
  readonly #files: readonly string[];
  readonly #read: () => T;
  #fingerprint: string;
  #value: T;

  /** Reads them; throws as `read` does. */
  constructor(files: readonly string[], read: () => T) {
    this.#files = files;
    this.#read = read;
    this.#fingerprint = this.#readFingerprint();
    this.#value = read();
  }

  /** The contents when the files could last be used. */
  get value(): T {
    return this.#value;
  }

  /** Says whether there is a new value; throws when the files have changed and cannot be used. */
  refresh(): boolean {
    const fingerprint = this.#readFingerprint();
    if (fingerprint === this.#fingerprint) return false;
    const value = this.#read();
    // Whoever writes them may have been half way.
    if (this.#readFingerprint() !== fingerprint) return false;
    this.#value = value;
    this.#fingerprint = fingerprint;
    return true;
  }

  /** Differs when any of the files was written, replaced or linked to another. */
  #readFingerprint(): string {
    return this.#files
      .map((file) => statSync(file))
      .map(({ ino, size, mtimeMs, ctimeMs }) => `${ino} ${size} ${mtimeMs} ${ctimeMs}`)
      .join(",");
  }
}
