/** Incremental decoder for the chunked transfer coding of an HTTP/1.1 response (RFC 9112, section 7.1). */

const lineFeed = 10;
const carriageReturn = 13;
/** Maximum number of hexadecimal digits in a chunk size. */
const digitsMax = 12;

/** Parser state: the chunk size, the rest of the size line, the chunk data, or the CRLF after the data. */
type Part = "size" | "extension" | "bytes" | "gap";

/** Decodes one chunked body. Use a new instance for each response. */
export class ChunkedReader {
  #part: Part = "size";
  #sizeBytes = 0;
  #digits = 0;
  #hasEnded = false;

  /** True once the last chunk has arrived. Trailers and any later bytes are ignored. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Passes the chunk data in `bytes` to `onContent`, without copying. Throws on malformed chunked encoding. */
  read(bytes: Uint8Array, onContent: (piece: Uint8Array) => void): void {
    for (let at = 0; at < bytes.length && !this.#hasEnded; ) {
      if (this.#part !== "bytes") {
        this.#readFrame(bytes[at++]!);
        continue;
      }
      const end = Math.min(bytes.length, at + this.#sizeBytes);
      this.#sizeBytes -= end - at;
      if (this.#sizeBytes === 0) this.#part = "gap";
      onContent(bytes.subarray(at, end));
      at = end;
    }
  }

  #readFrame(byte: number): void {
    if (byte === lineFeed) return this.#endLine();
    if (byte === carriageReturn || this.#part === "extension") return;
    const digit = this.#part === "size" ? hexDigit(byte) : -1;
    if (digit < 0 && this.#digits > 0 && this.#part === "size") {
      this.#part = "extension";
      return;
    }
    if (digit < 0 || ++this.#digits > digitsMax) throw new Error("malformed chunked encoding in the response");
    this.#sizeBytes = this.#sizeBytes * 16 + digit;
  }

  #endLine(): void {
    if (this.#part === "gap") {
      this.#part = "size";
      this.#digits = 0;
      return;
    }
    if (this.#digits === 0) throw new Error("invalid chunk size in the response");
    this.#part = "bytes";
    this.#hasEnded = this.#sizeBytes === 0;
  }
}

/** The value of a hexadecimal digit, -1 for any other byte. */
function hexDigit(byte: number): number {
  if (byte >= 48 && byte <= 57) return byte - 48;
  const letter = byte | 32;
  return letter >= 97 && letter <= 102 ? letter - 87 : -1;
}
