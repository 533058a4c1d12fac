/** A CRC32C of many small pieces. They are buffered first, because a native call costs more than hashing one record. */
import { crc32c } from "@node-rs/crc32";

const gatheredBytes = 64 * 1024;

/** The checksum of the concatenation of everything added. */
export class GatheredCrc {
  readonly #gathered = new Uint8Array(gatheredBytes);
  #length = 0;
  #crc: number;

  constructor(begin: string) {
    this.#crc = crc32c(begin);
  }

  /** Adds bytes to the checksum. The caller may reuse `piece` afterwards. */
  add(piece: Uint8Array): void {
    if (this.#length + piece.length > gatheredBytes) this.#flush();
    if (piece.length > gatheredBytes) {
      this.#crc = crc32c(piece, this.#crc);
      return;
    }
    this.#gathered.set(piece, this.#length);
    this.#length += piece.length;
  }

  /** Returns the checksum of all that was added so far. */
  finish(): number {
    this.#flush();
    return this.#crc;
  }

  #flush(): void {
    this.#crc = crc32c(this.#gathered.subarray(0, this.#length), this.#crc);
    this.#length = 0;
  }
}
