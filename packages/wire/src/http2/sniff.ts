/**
 * Distinguishes HTTP/2 with prior knowledge from HTTP/1.1 by the first bytes of a connection, so that both can share a
 * port. No HTTP/1.1 request line starts like the HTTP/2 preface, with `PRI * HTTP/2.0`.
 */
import { clientPreface } from "./frames.ts";

/** Number of leading bytes that must match the HTTP/2 connection preface for a connection to count as HTTP/2. */
const decisiveSize = 14;

/** Detects the protocol from a connection's first bytes; returns undefined if more bytes are needed. */
export function sniffProtocol(bytes: Uint8Array): "http2" | "http1" | undefined {
  const size = Math.min(bytes.length, decisiveSize);
  for (let at = 0; at < size; at++) if (bytes[at] !== clientPreface.charCodeAt(at)) return "http1";
  return size === decisiveSize ? "http2" : undefined;
}
