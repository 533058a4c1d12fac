/**
 * Builds raw HTTP/2 frames (RFC 9113 section 4.1, RFC 7541 section 6.2.2), including invalid ones that no library would
 * send. Frame: length (24), type (8), flags (8), reserved bit and stream ID (32), payload.
 */

/** Types of HTTP/2 frames by their names. */
export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** Flags of HTTP/2 frames by their names. */
export const flags = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 0x20 } as const;

/** The bytes with which a client's connection begins. */
export const preface: Uint8Array = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** One frame, whose `length` may differ from the payload's real length. */
export interface Frame {
  readonly type: number;
  readonly flags?: number;
  readonly stream?: number;
  readonly payload?: Uint8Array;
  readonly length?: number;
}

/** Encodes one frame without validating it. */
export function frame({ type, flags: bits = 0, stream = 0, payload = new Uint8Array(0), length }: Frame): Buffer {
  const bytes = Buffer.alloc(9 + payload.length);
  bytes.writeUIntBE(length ?? payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = bits;
  bytes.writeUInt32BE(stream >>> 0, 5);
  bytes.set(payload, 9);
  return bytes;
}

/** Returns the client connection preface followed by an empty SETTINGS frame. */
export function greeting(): Buffer {
  return Buffer.concat([preface, frame({ type: frameTypes.settings })]);
}

/** Encodes headers as an HPACK block of literals without indexing. */
export function headerBlock(headers: readonly (readonly [string, string])[]): Buffer {
  return Buffer.concat(headers.flatMap(([name, value]) => [Buffer.of(0), literal(name), literal(value)]));
}

/** Returns the HPACK header block of a gRPC request, with `more` appended. */
export function requestHeaders(path: string, more: readonly (readonly [string, string])[] = []): Buffer {
  return headerBlock([
    [":method", "POST"],
    [":scheme", "http"],
    [":path", path],
    [":authority", "localhost"],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
    ...more,
  ]);
}

/** Encodes an HPACK string literal without Huffman coding: the length with a 7-bit prefix, then the text. */
function literal(text: string): Buffer {
  const bytes = Buffer.from(text, "latin1");
  const length: number[] = [];
  let left = bytes.length;
  if (left < 127) length.push(left);
  else {
    length.push(127);
    for (left -= 127; left >= 128; left = Math.floor(left / 128)) length.push((left % 128) | 128);
    length.push(left);
  }
  return Buffer.concat([Buffer.from(length), bytes]);
}
