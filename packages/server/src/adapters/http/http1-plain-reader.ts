/**
 * Fast-path parser for simple HTTP/1.1 requests that arrive complete and alone in one read, as nearly all do.
 *
 * It never rejects a request: anything unknown, unusual or invalid is left to the `node:http` parser. Every request
 * accepted here is parsed identically by `node:http`, which a differential test checks. The one exception is a tab
 * after the digits of Content-Length: Node rejects it, but it is valid whitespace (RFC 9112, section 5.1).
 */
import type { Socket } from "node:net";
import { readHeaderLines } from "./http1-header-lines.ts";
import { type Http1Headers, Http1Request } from "./http1-request.ts";

/**
 * Maximum size of a request head on the fast path. Larger heads are left to `node:http`, which enforces the header size
 * limit.
 */
const headBytesMax = 8 * 1024;
const headEnd = "\r\n\r\n";
const requestLine = /^(GET|PUT|POST|DELETE) (\/[\w\-.~!$&'()*+,;=:@%/]*)(?:\?([\w\-.~!$&'()*+,;=:@%/?]*))? HTTP\/1\.1$/;
const lengthForm = /^\d{1,9}$/;
/**
 * The headers that make a request leave the fast path: those that affect message framing or connection handling, and
 * those that Node represents differently.
 */
const specialHeaders: ReadonlySet<string> = new Set([
  ...["transfer-encoding", "trailer", "te", "upgrade", "expect", "http2-settings"],
  ...["proxy-connection", "set-cookie"],
]);
const noBytes = new Uint8Array(0);

interface HeaderBlock {
  readonly headers: Http1Headers;
  readonly bodyBytes: number;
}

/** Parses the requests of one connection. Caches the last header block, which usually repeats. */
export class Http1PlainReader {
  readonly #socket: Socket;
  readonly #bodyBytesMax: number;
  #text = "";
  #block: HeaderBlock | undefined;

  constructor(socket: Socket, { bodyBytesMax }: { bodyBytesMax: number }) {
    this.#socket = socket;
    this.#bodyBytesMax = bodyBytesMax;
  }

  /**
   * Returns the request if `bytes` is exactly one simple request, otherwise undefined. The body is a view of `bytes`.
   */
  read(bytes: Buffer): Http1Request | undefined {
    const head = bytes.toString("latin1", 0, Math.min(bytes.length, headBytesMax));
    const end = head.indexOf(headEnd);
    const lineEnd = head.indexOf("\r\n");
    if (end < 0) return undefined;
    const line = requestLine.exec(head.slice(0, lineEnd));
    const block = line === null ? undefined : this.#headers(head.slice(lineEnd + 2, end + 2));
    const bodyStart = end + headEnd.length;
    if (line === null || block === undefined || bodyStart + block.bodyBytes !== bytes.length) return undefined;
    const { headers, bodyBytes } = block;
    const body = bodyBytes === 0 ? noBytes : bytes.subarray(bodyStart);
    return new Http1Request({
      socket: this.#socket,
      method: line[1]!,
      path: line[2]!,
      query: line[3] ?? "",
      headers,
      body,
    });
  }

  #headers(text: string): HeaderBlock | undefined {
    if (text === this.#text) return this.#block;
    this.#block = readHeaders(text, this.#bodyBytesMax);
    this.#text = text;
    return this.#block;
  }
}

function readHeaders(text: string, bodyBytesMax: number): HeaderBlock | undefined {
  const headers = readHeaderLines(text);
  if (headers === undefined || Object.keys(headers).some((name) => specialHeaders.has(name))) return undefined;
  const { host, connection = "keep-alive", "content-length": length = "0" } = headers;
  if (host === undefined || connection.toLowerCase() !== "keep-alive" || !lengthForm.test(length)) return undefined;
  const bodyBytes = Number(length);
  return bodyBytes > bodyBytesMax ? undefined : { headers, bodyBytes };
}
