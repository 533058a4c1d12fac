// Wraps an already encoded request in a log entry's InternalRaftRequest, and unwraps it.
//
// A client's request goes into the log as the bytes it arrived in, without re-encoding. The output matches Go's
// encoder: fields are in ascending order, so the header (100) follows key-value requests (3 to 11) and precedes auth
// and membership requests (1000 and up).
//
//   | tag of the field, length, raw request |   and   | tag 100, length, RequestHeader |   in the order of their numbers

import {
  allocateBytes,
  emptyBytes,
  enter,
  leave,
  Reader,
  readBytes,
  readTag,
  readUid64,
  sizeOfVarint32,
  skipField,
  writeBytes,
  writeVarint32,
} from "../codec/index.ts";
import { etcdserverpb, InternalRaftRequest, RequestHeader } from "../generated/index.ts";

/** Which request an entry holds: the name of a field of InternalRaftRequest. */
export type InternalRequestField = Exclude<keyof InternalRaftRequest, "id" | "header" | "unknownFields">;

/** The input of `wrapInternalRequest`: an encoded request and its header fields. */
export interface InternalRequestParts {
  /** Request ID, stored in the header, by which the proposer recognizes its own entry. */
  readonly headerId: bigint;
  /** The authenticated user; omitted when authentication is disabled. */
  readonly username?: string;
  readonly authRevision?: number;
  /** The client's request ID, in the server's encoding; omitted if the client gave none. */
  readonly name?: Uint8Array | undefined;
  readonly field: InternalRequestField;
  /** The request message, still in its protobuf encoding. */
  readonly raw: Uint8Array;
}

/** The parts of a log entry's InternalRaftRequest, with the request itself still encoded. */
export interface InternalRequestView {
  /** The entry's own ID if it has one (v2 requests and old releases), and otherwise the header's ID. */
  readonly id: bigint;
  readonly username: string;
  readonly authRevision: number;
  /** The client's request ID, if it gave one: a view into the entry. */
  readonly name: Uint8Array | undefined;
  /** The request type; undefined if it is unknown to this release, because a newer release wrote the entry. */
  readonly field: InternalRequestField | undefined;
  /** The encoded request: a view into the entry. */
  readonly raw: Uint8Array;
}

const headerNumber = 100;
const idNumber = 1;
const lengthDelimited = 2;

const numbers = new Map<InternalRequestField, number>();
const requestTags = new Map<number, InternalRequestField>();
for (const { number, localName } of InternalRaftRequest.fields) {
  if (number === headerNumber || number === idNumber) continue;
  numbers.set(localName as InternalRequestField, number);
  requestTags.set(number * 8 + lengthDelimited, localName as InternalRequestField);
}

/** Returns the data of a log entry: an encoded InternalRaftRequest with the header and a copy of `parts.raw`. */
export function wrapInternalRequest(parts: InternalRequestParts): Uint8Array {
  const number = numbers.get(parts.field)!;
  const { headerId: id, username = "", authRevision = 0, name } = parts;
  const header = { id, username, authRevision, name };
  const headerSize = RequestHeader.sizeOf(header);
  const tag = number * 8 + lengthDelimited;
  const rawSize = parts.raw.length;
  const bytes = allocateBytes(
    // The header's tag takes two bytes.
    2 + sizeOfVarint32(headerSize) + headerSize + sizeOfVarint32(tag) + sizeOfVarint32(rawSize) + rawSize,
  );
  let end = bytes.length;
  if (number < headerNumber) end = writeHeader(bytes, end, header);
  end = writeVarint32(bytes, writeBytes(bytes, end, parts.raw), tag);
  if (number > headerNumber) writeHeader(bytes, end, header);
  return bytes;
}

function writeHeader(bytes: Uint8Array, end: number, header: RequestHeader): number {
  const start = etcdserverpb.writeRequestHeader(header, bytes, end);
  return writeVarint32(bytes, writeVarint32(bytes, start, end - start), headerNumber * 8 + lengthDelimited);
}

/**
 * Locates the request in an entry without decoding it; decode `raw` with the codec that `field` names. Skips unknown
 * fields. Throws `DecodeError` if the data is not an InternalRaftRequest. That includes every v2 `Request` of earlier
 * releases, which is logged without a wrapper and has a different wire type in field 5.
 */
export function peekInternalRequest(data: Uint8Array): InternalRequestView {
  const r = new Reader(data);
  const end = data.length;
  let id = 0n;

  let header: RequestHeader | undefined;
  let field: InternalRequestField | undefined;
  let raw = emptyBytes;
  while (r.pos < end) {
    const tag = readTag(r, end);
    const name = requestTags.get(tag);
    if (name !== undefined) {
      field = name;
      raw = readBytes(r, end);
    } else if (tag === headerNumber * 8 + lengthDelimited) {
      header = etcdserverpb.readRequestHeader(r, enter(r, end), header);
      leave(r);
    } else if (tag === idNumber * 8) id = readUid64(r, end);
    else skipField(r, tag, { end, type: InternalRaftRequest });
  }

  if (id === 0n && header !== undefined) id = header.id;
  return {
    id,
    username: header?.username ?? "",
    authRevision: header?.authRevision ?? 0,
    name: header?.name,
    field,
    raw,
  };
}
