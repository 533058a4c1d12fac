/**
 * The request with which a client's failure detector tests a member: a linearizable count of one reserved key. It is an
 * ordinary Range, so that Go etcd serves it too.
 */
import { RangeRequest, services } from "./generated/index.ts";

/** The key ends in `/health`, which members of 1.4.0 and earlier exempt from rate limits. */
const probeKey = Uint8Array.from("\0/health", (character) => character.charCodeAt(0));
const probeBytesMax = 1024;
const countOf = (key: Uint8Array) => RangeRequest.encode(RangeRequest.create({ key, countOnly: true }));

/** The encoded Range request that a failure detector sends. Do not modify it. */
export const quorumProbe: Uint8Array = countOf(probeKey);
/** The probe of the clients of 1.4.0. */
const olderProbe = countOf(Uint8Array.of(0));
/** The probe without the tag and length of its key, which a proxy's namespace makes longer. */
const probeTail = quorumProbe.subarray(2);

/** Returns whether an encoded request is exactly the probe of a failure detector, possibly within a namespace. */
export function isQuorumProbe(path: string, message: Uint8Array | undefined): boolean {
  if (path !== services.KV.Range.path || message === undefined || message.length > probeBytesMax) return false;
  if (!endsWith(message, probeTail)) return equals(message, olderProbe);

  try {
    return equals(message, countOf(RangeRequest.decode(message).key));
  } catch {
    return false;
  }
}

function equals(bytes: Uint8Array, other: Uint8Array): boolean {
  return bytes.length === other.length && endsWith(bytes, other);
}

function endsWith(bytes: Uint8Array, end: Uint8Array): boolean {
  const start = bytes.length - end.length;
  return start >= 0 && end.every((byte, index) => bytes[start + index] === byte);
}
