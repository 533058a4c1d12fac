/** Measures what a write stores beyond its own size: a put with `ignore_value` writes the key's current value again. */
import { PutRequest, services, TxnRequest } from "@etcd-ts/proto";
import type { ClientRequest } from "../member/index.ts";
import type { MvccStore } from "../mvcc/index.ts";

/** Returns the size of the values that a successful request has written again. Both branches of a transaction count. */
export function rewrittenBytesOf({ method, message }: ClientRequest, store: MvccStore): number {
  const ofPut = ({ key, ignoreValue }: PutRequest): number => (ignoreValue ? (store.get(key)?.length ?? 0) : 0);
  const ofTxn = ({ success, failure }: TxnRequest): number =>
    [...success, ...failure].reduce(
      (sum, { requestPut, requestTxn }) => sum + (requestPut ? ofPut(requestPut) : requestTxn ? ofTxn(requestTxn) : 0),
      0,
    );
  if (method === services.KV.Put.path) return ofPut(PutRequest.decode(message!));
  return method === services.KV.Txn.path ? ofTxn(TxnRequest.decode(message!)) : 0;
}
