/**
 * The error for an entry that this release cannot apply because a newer release proposed it. Other members apply it, so
 * a member that skipped it would diverge.
 */
import { DecodeError, InternalRaftRequest } from "@etcd-ts/proto";

/**
 * Thrown for a log entry whose request this release does not know, before any part of the entry is applied. It stops
 * the member.
 */
export class UnknownRequestError extends Error {
  override readonly name = "UnknownRequestError";

  /** Takes the entry's data, to report the protobuf field number of the unknown request. */
  constructor(data: Uint8Array) {
    super(kindOf(data));
  }
}

function kindOf(data: Uint8Array): string {
  try {
    const { unknownFields: tag, extension } = InternalRaftRequest.decode(data);
    if (extension !== undefined) return `extension request ${JSON.stringify(extension.kind)}`;
    return tag === undefined ? "no request" : `request ${numberIn(tag)} of InternalRaftRequest`;
  } catch (error) {
    if (error instanceof DecodeError) return "no request";
    throw error;
  }
}

/** Returns the number of the first protobuf field: its varint tag without the three wire type bits. */
function numberIn(field: Uint8Array): number {
  let tag = 0;
  for (let at = 0; at < field.length; at++) {
    tag += (field[at]! & 0x7f) * 128 ** at;
    if (field[at]! < 0x80) break;
  }
  return Math.floor(tag / 8);
}
