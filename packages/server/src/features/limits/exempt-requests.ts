/**
 * Recognizes the reads and writes that rate limits let through: health probes, and releases, such as deletes and
 * unlocks.
 */
import {
  DeleteRangeResponse,
  grpcCodes,
  methodRulesOf,
  RangeRequest,
  services,
  TxnRequest,
  TxnResponse,
} from "@etcd-ts/proto";
import { keyString } from "../../lib/key-string.ts";
import type { ClientRequest, RequestResult } from "../../member/index.ts";

const { KV } = services;

/** The reason why a request does not count against its client's rate limit. */
export type Exemption = "probe" | "release";

/** Returns the exemption that a request qualifies for, if any. A request that cannot be decoded has none. */
export function exemptionOf({ method, kind, message, http }: ClientRequest): Exemption | undefined {
  if (http !== undefined) return kind === "write" && http.method === "DELETE" ? "release" : undefined;
  if (methodRulesOf(method).isRelease) return "release";
  if (message === undefined) return undefined;
  try {
    if (method === KV.Range.path) return isProbe(RangeRequest.decode(message)) ? "probe" : undefined;
    return kind === "write" && method === KV.Txn.path && onlyDeletes(TxnRequest.decode(message))
      ? "release"
      : undefined;
  } catch {
    // Do not exempt a request that cannot be decoded. Its handler reports the error.
    return undefined;
  }
}

/**
 * Returns whether a request that releases something (such as a key or a lock) failed or deleted nothing. For Unlock and
 * Resign, a no-op can be detected only in the KV calls that they make internally.
 */
export function releasedNothing({ method }: ClientRequest, { code, response, http }: RequestResult): boolean {
  if (code !== grpcCodes.ok) return true;
  if (http !== undefined) return http.status >= 300;
  if (response === undefined) return false;
  if (method === KV.DeleteRange.path) return DeleteRangeResponse.decode(response).deleted === 0;
  return method === KV.Txn.path && !hasDeleted(TxnResponse.decode(response));
}

/**
 * Returns whether a Range is a health probe: `etcdctl endpoint health` reads the key `health`, and kube-apiserver
 * `/PREFIX/health`.
 */
function isProbe({ key, rangeEnd }: RangeRequest): boolean {
  return rangeEnd.length === 0 && /(^|\/)health$/.test(keyString(key.subarray(-"/health".length)));
}

/**
 * Returns whether a transaction only deletes. It may also get single keys, as Kubernetes does when its conditional
 * delete fails.
 */
function onlyDeletes({ compare, success, failure }: TxnRequest): boolean {
  return (
    compare.every(({ rangeEnd }) => rangeEnd.length === 0) &&
    [...success, ...failure].every(({ requestPut, requestRange, requestTxn }) =>
      requestTxn === undefined
        ? requestPut === undefined && (requestRange?.rangeEnd.length ?? 0) === 0
        : onlyDeletes(requestTxn),
    )
  );
}

function hasDeleted({ responses }: TxnResponse): boolean {
  return responses.some(({ responseDeleteRange, responseTxn }) =>
    responseTxn === undefined ? (responseDeleteRange?.deleted ?? 0) > 0 : hasDeleted(responseTxn),
  );
}
