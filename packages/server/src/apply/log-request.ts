/**
 * Reads the request in a normal entry of the log. Two forms share the log, as in etcd's: requests of v3 in an InternalRaftRequest,
 * and bare requests of v2, which are recognised by not being one. Either may stand inside a `range`, where it passed through the
 * log of a member that does not know it: see entry-forms.ts.
 */
import {
  DecodeError,
  type InternalRequestView,
  peekInternalRequest,
  peekV2RequestId,
  RangeRequest,
  Request,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { equalBytes } from "../lib/bytes.ts";

/** A request of v3, still encoded, or one of v2; `isCarried`: inside a `range`. */
export type LogRequest = (
  | InternalRequestView
  | { readonly field: "v2"; readonly id: bigint; readonly request: Request }
) & { readonly isCarried?: true };

/** The end of the range whose key is the data of another entry: no client's request comes to the log as a range. */
const carrierEnd = new TextEncoder().encode("etcd-ts/entry");

/** Requests of v2 that were proposed here, and whose entries need not be read. */
export interface KnownRequests {
  /** Returns the request that was encoded as these very bytes, or undefined. */
  requestOf(id: bigint, data: Uint8Array): Request | undefined;
}

/** Reads an entry's data, unless its request is known; throws `DecodeError` when it is neither form. */
export function readLogRequest(data: Uint8Array, known?: KnownRequests): LogRequest {
  // Only a short cut: trying and failing to read the other form costs an error's stack.
  const v2Id = peekV2RequestId(data);
  if (v2Id !== undefined) return asV2(data, known?.requestOf(v2Id, data));
  const view = peek(data);
  if (view === undefined) return asV2(data);
  if (view.field === "v2") return asV2(view.raw);
  return view.field === "range" ? (carriedIn(view.raw) ?? view) : view;
}

/** Makes an entry that changes nothing for members of etcd, with the data of another one inside for those of this make. */
export function carry(data: Uint8Array, headerId: bigint): Uint8Array {
  const raw = RangeRequest.encode(RangeRequest.create({ key: data, rangeEnd: carrierEnd }));
  return wrapInternalRequest({ headerId, field: "range", raw });
}

/** Returns the data that `carry` wrapped, given an entry that `readLogRequest` reports as carried. */
export function carriedData(data: Uint8Array): Uint8Array {
  return RangeRequest.decode(peekInternalRequest(data).raw).key;
}

function carriedIn(raw: Uint8Array): LogRequest | undefined {
  const { key, rangeEnd } = RangeRequest.decode(raw);
  return equalBytes(rangeEnd, carrierEnd) ? { ...readLogRequest(key), isCarried: true } : undefined;
}

function asV2(data: Uint8Array, request = Request.decode(data)): LogRequest {
  return { field: "v2", id: request.id, request };
}

function peek(data: Uint8Array): InternalRequestView | undefined {
  try {
    return peekInternalRequest(data);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
