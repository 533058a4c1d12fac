/** The transactions with which kube-apiserver creates, updates and deletes an object. */
import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  services,
  TxnRequest,
  TxnResponse,
} from "@etcd-ts/proto";
import { callUnary, type LoadClient } from "../../generator/load-client.ts";

/** A write that succeeds only if no other client has changed the key. */
export interface GuardedWrite {
  readonly key: Uint8Array;
  /** The value to put, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** The `mod_revision` that the key must have, or 0 to create the key. */
  readonly modRevision: number;
}

/** Sends the transaction and resolves with its revision. Rejects if the call or its comparison fails. */
export async function writeGuarded(client: LoadClient, { key, value, modRevision }: GuardedWrite): Promise<number> {
  const change =
    value === undefined
      ? { requestDeleteRange: DeleteRangeRequest.create({ key }) }
      : { requestPut: PutRequest.create({ key, value }) };
  const txn = TxnRequest.create({
    compare: [Compare.create({ key, target: CompareTarget.MOD, modRevision })],
    success: [RequestOp.create(change)],
    failure: modRevision === 0 ? [] : [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
  });
  const call = { path: services.KV.Txn.path, request: TxnRequest.encode(txn) };
  const { succeeded, header } = await callUnary(client, { ...call, read: (bytes) => TxnResponse.decode(bytes) });
  if (!succeeded || header === undefined) throw new Error(`a transaction on ${Buffer.from(key)} failed its comparison`);
  return header.revision;
}
