/** Child spans of v3 API calls, with etcd's span names and attributes. Methods not listed here have none. */
import {
  CompactionRequest,
  DeleteRangeRequest,
  decodeText,
  emptyBytes,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  services,
  TxnRequest,
  WatchRequest,
} from "@etcd-ts/proto";
import { isReadOnly } from "../../state/mvcc/index.ts";
import type { Attributes } from "./otlp.ts";

/** A span's name and attributes. */
export interface InnerSpan {
  readonly name: string;
  readonly attributes: Attributes;
}

const text = (bytes: Uint8Array | undefined) => decodeText(bytes ?? emptyBytes);

const describers: Readonly<Record<string, (message: Uint8Array) => InnerSpan | undefined>> = {
  [services.KV.Range.path]: (message) => describeRange(message, "range"),
  [services.KV.RangeStream.path]: (message) => describeRange(message, "range_streaming"),
  [services.KV.Put.path]: (message) => ({ name: "put", attributes: { key: text(PutRequest.decode(message).key) } }),
  [services.KV.DeleteRange.path]: (message) => {
    const { key, rangeEnd } = DeleteRangeRequest.decode(message);
    return { name: "delete_range", attributes: { range_begin: text(key), range_end: text(rangeEnd) } };
  },
  [services.KV.Txn.path]: describeTxn,
  [services.KV.Compact.path]: (message) => {
    const { revision, physical } = CompactionRequest.decode(message);
    return { name: "compact", attributes: { is_physical: physical, rev: revision } };
  },
  [services.Lease.LeaseGrant.path]: (message) => {
    const { id, ttl } = LeaseGrantRequest.decode(message);
    return { name: "lease_grant", attributes: { id, ttl } };
  },
  [services.Lease.LeaseRevoke.path]: (message) => {
    return { name: "lease_revoke", attributes: { id: LeaseRevokeRequest.decode(message).id } };
  },
  [services.Lease.LeaseKeepAlive.path]: (message) => {
    return { name: "lease_renew", attributes: { id: LeaseKeepAliveRequest.decode(message).id } };
  },
  [services.Watch.Watch.path]: describeWatch,
};

/** Returns the child span for a request; undefined if it has none or cannot be decoded. */
export function innerSpanOf(path: string, message: Uint8Array): InnerSpan | undefined {
  try {
    return describers[path]?.(message);
  } catch {
    return undefined;
  }
}

function describeRange(message: Uint8Array, name: "range" | "range_streaming"): InnerSpan {
  const { key, rangeEnd, revision: rev, limit, countOnly, keysOnly } = RangeRequest.decode(message);
  const attributes = { range_begin: text(key), range_end: text(rangeEnd), rev, limit, count_only: countOnly };
  return { name, attributes: name === "range" ? { ...attributes, keys_only: keysOnly } : attributes };
}

function describeTxn(message: Uint8Array): InnerSpan {
  const request = TxnRequest.decode(message);
  const { compare, success, failure } = request;
  const first = success.find((one) => operationKey(one).length > 0);
  const attributes = {
    compare_first_key: text(compare.find(({ key }) => key.length > 0)?.key),
    success_first_key: text(first && operationKey(first)),
    success_first_type: operationType(success[0]),
    success_first_lease: success.find(({ requestPut }) => requestPut !== undefined)?.requestPut?.lease ?? -1,
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: isReadOnly(request),
  };
  return { name: "txn", attributes };
}

function operationKey({ requestPut, requestRange, requestDeleteRange }: RequestOp): Uint8Array {
  return (requestPut ?? requestRange ?? requestDeleteRange)?.key ?? emptyBytes;
}

function operationType(operation: RequestOp | undefined): string {
  if (operation?.requestPut !== undefined) return "put";
  if (operation?.requestRange !== undefined) return "range";
  if (operation?.requestDeleteRange !== undefined) return "delete_range";
  return operation?.requestTxn === undefined ? "" : "txn";
}

/** Returns the span for a watch create request; undefined for any other WatchRequest. */
function describeWatch(message: Uint8Array): InnerSpan | undefined {
  const { createRequest } = WatchRequest.decode(message);
  if (createRequest === undefined) return undefined;
  const { key, rangeEnd, startRevision, progressNotify, prevKv, fragment } = createRequest;
  const keys = { key: key.length === 0 ? "\0" : text(key), range_end: text(rangeEnd) };
  const wishes = { start_rev: startRevision, progress_notify: progressNotify, prev_kv: prevKv, fragment };
  return { name: "watch", attributes: { ...keys, ...wishes } };
}
