/**
 * Rewrites two kinds of requests that Go accepts and `node:http` rejects, so that its parser can stay strict:
 *
 * - Bytes above 0x7f in the request target are percent-encoded.
 * - A GET or HEAD without a body may end its lines with a bare line feed. It is then the connection's last request,
 *   because a proxy in front may have split the input differently (request smuggling).
 *
 * `node:http` still parses and validates everything. Bodies are followed only to find the next request, and are never
 * changed. From the first input that is not understood here, the rest of the connection passes unchanged.
 */
import { escapeHighBytes } from "./http1-request.ts";

const lineFeed = 0x0a;
const requestLine = /^[A-Z-]+ [^ ]+ HTTP\/1\.\d\r?\n$/;
const chunkSizeLine = /^([\da-f]+)(?:;.*)?\r\n$/i;

/** The kind of line that comes next, or what happens to all further input. */
type State = "request line" | "header" | "chunk size" | "trailer" | "pass" | "discard";

/** Normalizes the input of one connection. */
export class Http1Normalizer {
  readonly #heldBytesMax: number;
  #state: State = "request line";
  /** The complete lines of the current head, and the incomplete line after them, as latin1. */
  #head = "";
  #line = "";
  /** Number of body bytes to pass before the next line. */
  #bodyBytes = 0;

  /** An incomplete head or line of more than `heldBytesMax` is passed on, for `node:http` to reject. */
  constructor(heldBytesMax: number) {
    this.#heldBytesMax = heldBytesMax;
  }

  /** Returns the bytes to parse in place of `bytes`. An incomplete head is held back. */
  push(bytes: Buffer): Buffer {
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length && this.#state !== "discard"; ) {
      const rest = bytes.subarray(at);
      const passed = this.#state === "pass" ? rest : rest.subarray(0, this.#bodyBytes);
      const taken = passed.length > 0 ? passed : rest.subarray(0, rest.indexOf(lineFeed) + 1 || rest.length);

      pieces.push(passed.length > 0 ? passed : Buffer.from(this.#take(taken.toString("latin1")), "latin1"));
      this.#bodyBytes = Math.max(0, this.#bodyBytes - passed.length);
      at += taken.length;
    }
    return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
  }

  /** Returns what is still held back at the end of the input. */
  end(): Buffer {
    return Buffer.from(this.#release("pass"), "latin1");
  }

  /** Takes a line or a part of one, and returns the text that can be passed on. */
  #take(text: string): string {
    // Do not wait for a line from a client of another protocol, such as TLS.
    const isForeign = this.#state === "request line" && this.#line === "" && !/^[A-Z\r\n]/.test(text);
    this.#line += text;
    if (isForeign || this.#head.length + this.#line.length > this.#heldBytesMax) return this.#release("pass");
    if (!text.endsWith("\n")) return "";

    const line = this.#line;
    const isEmpty = line === "\r\n" || line === "\n";
    if (this.#state === "trailer") return this.#release(isEmpty ? "request line" : "trailer");
    if (this.#state === "chunk size") {
      const size = Number.parseInt(chunkSizeLine.exec(line)?.[1] ?? "", 16);
      if (size > 0) this.#bodyBytes = size + "\r\n".length;
      return this.#release(size > 0 ? "chunk size" : size === 0 ? "trailer" : "pass");
    }

    const isFirst = this.#state === "request line";
    if (isFirst && !requestLine.test(line)) return this.#release(isEmpty ? "request line" : "pass");
    this.#head += isFirst ? escapeHighBytes(line) : line;
    this.#line = "";
    this.#state = "header";
    return isEmpty ? this.#endHead() : "";
  }

  #endHead(): string {
    const head = this.#head;
    const isChunked = /\ntransfer-encoding:/i.test(head);
    const bodyBytes = Number(/\ncontent-length:([^\n]*)/i.exec(head)?.[1] ?? 0);

    if (/[^\r]\n/.test(head)) {
      if (!/^(GET|HEAD) /.test(head) || isChunked || bodyBytes !== 0) return this.#release("pass");
      const lines = head.split(/\r?\n/).filter((line) => line !== "" && !/^(proxy-)?connection:/i.test(line));
      this.#head = `${lines.join("\r\n")}\r\nConnection: close\r\n\r\n`;
      return this.#release("discard");
    }

    if (/\nupgrade:\s*websocket/i.test(head) || !Number.isSafeInteger(bodyBytes) || bodyBytes < 0)
      return this.#release("pass");
    this.#bodyBytes = bodyBytes;
    return this.#release(isChunked ? "chunk size" : "request line");
  }

  /** Returns the text that was held back, and continues in the state `next`. */
  #release(next: State): string {
    const text = this.#head + this.#line;
    this.#head = "";
    this.#line = "";
    this.#state = next;
    return text;
  }
}
