/**
 * Decodes the request in a normal log entry. As in etcd, there are two forms: v3 requests wrapped in an
 * InternalRaftRequest, and bare v2 requests, which fail to decode as that type. Either may be carried inside a `range`
 * request if it passed through the log of a member that does not support it: see entry-forms.ts.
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
import { equalBytes } from "../../lib/bytes.ts";

/** A v3 request (still encoded) or a decoded v2 request. `isCarried` is set if it was wrapped in a `range`. */
export type LogRequest = (
  | InternalRequestView
  | { readonly field: "v2"; readonly id: bigint; readonly request: Request }
) & { readonly isCarried?: true };

/**
 * The `range_end` that marks a Range request as a wrapper, whose key is another entry's data. No confusion is possible,
 * because clients' Range requests never go through the log.
 */
const carrierEnd = new TextEncoder().encode("etcd-ts/entry");

/** A cache of v2 requests proposed by this member, whose entries need no decoding. */
export interface KnownRequests {
  /**
   * Returns the cached request with this ID, provided that `data` is the very array into which the request was encoded.
   * Otherwise returns undefined.
   */
  requestOf(id: bigint, data: Uint8Array): Request | undefined;
}

/**
 * Decodes the request in an entry's data, or takes it from the `known` cache. Throws `DecodeError` if the data is
 * neither a v2 nor a v3 request.
 */
export function readLogRequest(data: Uint8Array, known?: KnownRequests): LogRequest {
  // Check for a v2 request first, only for speed: a failed attempt to decode it as v3 would cost a stack trace.
  const v2Id = peekV2RequestId(data);
  if (v2Id !== undefined) return asV2(data, known?.requestOf(v2Id, data));
  const view = peek(data);
  if (view === undefined) return asV2(data);
  if (view.field === "v2") return asV2(view.raw);
  return view.field === "range" ? (carriedIn(view.raw) ?? view) : view;
}

/**
 * Like `readLogRequest`, but returns undefined if the data cannot be decoded. The member that applies the entry reports
 * that.
 */
export function tryReadLogRequest(data: Uint8Array): LogRequest | undefined {
  try {
    return readLogRequest(data);
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** Wraps an entry's data in a range request, which is a no-op for Go etcd and which this implementation unwraps. */
export function carry(data: Uint8Array, headerId: bigint): Uint8Array {
  const raw = RangeRequest.encode(RangeRequest.create({ key: data, rangeEnd: carrierEnd }));
  return wrapInternalRequest({ headerId, field: "range", raw });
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
