/** Serializes HTTP/1.1 responses. Headers are validated, which prevents header injection. */
import { STATUS_CODES } from "node:http";
import type { HttpResponse } from "../../ports/index.ts";

/** Framing and timestamp of a response. */
export interface ResponseFraming {
  /** Body length in bytes; undefined for a chunked body. */
  readonly bodyBytes: number | undefined;
  /** Whether the connection closes after this response. */
  readonly closes: boolean;
  readonly wallMs: number;
}

const headerName = /^[\w!#$%&'*+\-.^`|~]+$/;
const forbiddenInValue = /[^\t\x20-\x7e\x80-\xff]/;

/** Returns true if the header name and value contain only characters that HTTP allows there. */
export function isSendable(name: string, value: string): boolean {
  return headerName.test(name) && !forbiddenInValue.test(value);
}

/** Returns the status line, headers and blank line, to be written as latin1. Throws on an invalid header. */
export function responseHead(response: HttpResponse, { bodyBytes, closes, wallMs }: ResponseFraming): string {
  const { status, headers, commonHeaders } = response;
  let head = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? "unknown"}\r\n`;
  for (const name in headers) head += headerLine(name, headers[name]!);
  if (commonHeaders !== undefined) head += linesOf(commonHeaders);
  head += `Date: ${dateOf(wallMs)}\r\n`;
  if (closes && headers["Connection"] === undefined) head += "Connection: close\r\n";
  if (!hasBody(status)) return `${head}\r\n`;
  return bodyBytes === undefined
    ? `${head}Transfer-Encoding: chunked\r\n\r\n`
    : `${head}Content-Length: ${bodyBytes}\r\n\r\n`;
}

/** A cached, serialized header line and its value. */
interface KeptLine {
  readonly value: string;
  readonly line: string;
  /** Number of times the header was sent with a different value since it was cached. */
  misses: number;
}

/**
 * Map from a header name to its last cached line. Most headers have the same value in every response, and a hit skips
 * validation and concatenation.
 */
const keptLines = new Map<string, KeptLine>();
const keptLinesMax = 64;
/** Maximum length of a cached header value. */
const keptValueMax = 256;
/**
 * Number of cache misses after which a header's cached line is replaced. This way, a header that changes with every
 * response is rarely cached.
 */
const missesMax = 100;

const commonLines = new WeakMap<object, string>();

function linesOf(headers: NonNullable<HttpResponse["commonHeaders"]>): string {
  const known = commonLines.get(headers);
  if (known !== undefined) return known;
  let lines = "";
  for (const name in headers) lines += headerLine(name, headers[name]!);
  commonLines.set(headers, lines);
  return lines;
}

function headerLine(name: string, value: string): string {
  const kept = keptLines.get(name);
  if (kept !== undefined && kept.value === value) return kept.line;
  if (kept === undefined ? !isSendable(name, value) : forbiddenInValue.test(value))
    throw new TypeError(`header ${name} cannot be sent`);
  const line = `${name}: ${value}\r\n`;
  if (kept === undefined ? keptLines.size < keptLinesMax : ++kept.misses === missesMax) keep(name, { value, line });
  return line;
}

function keep(name: string, { value, line }: Omit<KeptLine, "misses">): void {
  if (value.length <= keptValueMax) keptLines.set(name, { value, line, misses: 0 });
}

/** Returns true if responses with this status have a body, even an empty one. */
export function hasBody(status: number): boolean {
  return status !== 204 && status !== 304;
}

/** Frames data as one chunk of a chunked body. The data must not be empty. */
export function chunkOf(piece: Uint8Array): Buffer {
  const size = `${piece.length.toString(16)}\r\n`;
  const chunk = Buffer.allocUnsafe(size.length + piece.length + 2);
  chunk.write(size, "latin1");
  chunk.set(piece, size.length);
  chunk.write("\r\n", size.length + piece.length, "latin1");
  return chunk;
}

/** The zero-length chunk that terminates a chunked body. */
export const lastChunk = Buffer.from("0\r\n\r\n");

let dateSecond = 0;
let date = "";

/** Returns the value of the `Date` header, cached for the current second. */
export function dateOf(wallMs: number): string {
  const second = Math.floor(wallMs / 1000);
  if (second !== dateSecond) date = new Date(wallMs).toUTCString();
  dateSecond = second;
  return date;
}
