/**
 * Reads the frame in which kube-apiserver stores an object with `--storage-compression-config` (KEP-6264): a magic
 * number, one byte for the algorithm, a CRC-32C of the rest, and the body. A DEFLATE body begins with the object's
 * length, as a varint.
 */
import { hasPrefix } from "../keys/index.ts";

/** A compressed object: raw DEFLATE data, and the length that it must expand to. */
export interface DeflateFrame {
  readonly kind: "deflate";
  readonly body: Uint8Array;
  readonly plainBytes: number;
}

/** The content of a frame. It is `unknown` if a later release of Kubernetes has used another algorithm. */
export type Frame =
  | DeflateFrame
  | { readonly kind: "stored"; readonly body: Uint8Array }
  | { readonly kind: "damaged" | "unknown" };

/** The first bytes of a frame, as a binary string. */
export const frameMagic = "\0k8s";

const magic = Uint8Array.from(frameMagic, (character) => character.charCodeAt(0));
const algorithms = { stored: 0, deflate: 1 } as const;
const checksumAt = 5;
const bodyAt = 9;
const lengthBytesMax = 4;
/** Maximum size of a decompressed object. It is far above the 3 MiB that kube-apiserver accepts in a request. */
const plainBytesMax = 64 * 1024 * 1024;

/** Returns the content of a frame, or undefined if the value is not framed. The body is a view of `value`. */
export function readFrame(value: Uint8Array): Frame | undefined {
  if (!hasPrefix(value, magic)) return undefined;
  if (value.length < bodyAt) return { kind: "damaged" };

  const algorithm = value[magic.length];
  if (algorithm !== algorithms.stored && algorithm !== algorithms.deflate) return { kind: "unknown" };

  const body = value.subarray(bodyAt);
  const checksum = new DataView(value.buffer, value.byteOffset).getUint32(checksumAt, true);
  if (checksum !== crc32c([value.subarray(0, checksumAt), body])) return { kind: "damaged" };
  return algorithm === algorithms.stored ? { kind: "stored", body } : deflateFrame(body);
}

function deflateFrame(body: Uint8Array): Frame {
  const lengthBytes = body.subarray(0, lengthBytesMax).findIndex((byte) => byte < 0x80) + 1;
  const plainBytes = body.subarray(0, lengthBytes).reduceRight((sum, byte) => sum * 0x80 + (byte & 0x7f), 0);
  if (plainBytes === 0 || plainBytes > plainBytesMax) return { kind: "damaged" };
  return { kind: "deflate", body: body.subarray(lengthBytes), plainBytes };
}

/**
 * Computes the checksum bit by bit, because the server's native library does not run in a browser, and objects are
 * small.
 */
function crc32c(parts: readonly Uint8Array[]): number {
  let crc = ~0;
  for (const part of parts) {
    for (const byte of part) {
      crc ^= byte;
      for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (0x82f63b78 & -(crc & 1));
    }
  }
  return ~crc >>> 0;
}
