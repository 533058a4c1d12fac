/** Helpers for the requests that the overload benchmarks make. */
import { randomBytes } from "node:crypto";
import { type MethodInfo, PutRequest, RequestOp, services } from "@etcd-ts/proto";
import { callUnary, type LoadClient } from "../../generator/load-client.ts";

/** Makes a unary call with the given fields; rejects if it fails. */
export function ask<Request, Response>(
  client: LoadClient,
  method: MethodInfo<Request, Response>,
  fields: Partial<Request> = {},
): Promise<Response> {
  const request = method.request.encode({ ...method.request.create(), ...fields });
  return callUnary(client, { path: method.path, request, read: (bytes) => method.response.decode(bytes.slice()) });
}

/** Puts a random, incompressible value. */
export function putRandom(client: LoadClient, key: string, valueBytes: number): Promise<unknown> {
  return ask(client, services.KV.Put, { key: Buffer.from(key), value: randomBytes(valueBytes) });
}

/** Makes several puts in one transaction. */
export function putAll(client: LoadClient, puts: readonly Partial<PutRequest>[]): Promise<unknown> {
  const success = puts.map((put) => RequestOp.create({ requestPut: PutRequest.create(put) }));
  return ask(client, services.KV.Txn, { success });
}

/** Runs `work` for the indexes below `count`, 32 at a time. */
export async function inParallel(count: number, work: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: 32 }, worker));
}

/** Formats a number of bytes as mebibytes. */
export function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
