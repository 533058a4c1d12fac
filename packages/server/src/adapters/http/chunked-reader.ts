/** The body of an HTTP/1.1 answer in chunks (RFC 9112, 7.1), as it arrives. */

const [lineFeed, carriageReturn] = [10, 13];
/** More digits than any chunk's size has. */
const digitsMax = 12;

/** The part of a body that comes next: a chunk's size, the rest of that line, its bytes, the end of the line behind them. */
type Part = "size" | "extension" | "bytes" | "gap";

/** Takes a body apart; one for each answer. */
export class ChunkedReader {
  #part: Part = "size";
  #sizeBytes = 0;
  #digits = 0;
  #hasEnded = false;

  /** The last chunk has arrived. What follows it is of no interest. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Hands on the content among these bytes, as views of them. Throws when they are no chunks. */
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
