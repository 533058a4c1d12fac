/**
 * The error of an entry that this release cannot apply, because a newer one proposed it. The others have applied it: a member
 * that went on without it would serve another state than they do.
 */
import { DecodeError, InternalRaftRequest } from "@etcd-ts/proto";

/** To be thrown before anything of the entry is applied; the member stops at it. */
export class UnknownRequestError extends Error {
  override readonly name = "UnknownRequestError";

  /** Takes the data of the entry, to tell by which number etcd knows its request. */
  constructor(data: Uint8Array) {
    super(kindOf(data));
  }
}

function kindOf(data: Uint8Array): string {
  try {
    const tag = InternalRaftRequest.decode(data).unknownFields;
    return tag === undefined ? "no request" : `request ${numberIn(tag)} of InternalRaftRequest`;
  } catch (error) {
    if (error instanceof DecodeError) return "no request";
    throw error;
  }
}

/** Number of the field that the bytes begin with: a varint, less the three bits of its wire type. */
function numberIn(field: Uint8Array): number {
  let tag = 0;
  for (let at = 0; at < field.length; at++) {
    tag += (field[at]! & 0x7f) * 128 ** at;
    if (field[at]! < 0x80) break;
  }
  return Math.floor(tag / 8);
}
