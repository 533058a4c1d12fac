/**
 * Encoded requests for the closed-loop loads. The generator shares the machine with the server, so a load's value is
 * allocated only once. Each request is encoded with the generated codecs.
 */
import {
  Compare,
  CompareResult,
  CompareTarget,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
} from "@etcd-ts/proto";
import type { CallKind, Load } from "./loads.ts";

/** One unary request, encoded, with its method. */
export interface Call {
  readonly path: string;
  readonly request: Uint8Array;
}

const paths = {
  put: "/etcdserverpb.KV/Put",
  range: "/etcdserverpb.KV/Range",
  txn: "/etcdserverpb.KV/Txn",
} as const;

const rangeKeys = 1_000;
const pageKeys = 500;
const encoder = new TextEncoder();

/** Returns the key for a number. Keys have a fixed width, so they sort in numeric order. */
export function keyOf(number: number): Uint8Array {
  return encoder.encode(`key-${String(number).padStart(12, "0")}`);
}

/** Returns a value of `sizeBytes`; its content does not matter to a server that does not compress. */
export function valueOfSize(sizeBytes: number): Uint8Array {
  return new Uint8Array(sizeBytes).fill(0x76);
}

/** Returns a function that produces the next request of a load on each call. */
export function callsOf(kind: CallKind, load: Load): () => Call {
  const value = valueOfSize(load.valueBytes);
  let rising = 0;
  const next = (): number => (load.sequential ? rising++ % load.keyCount : Math.floor(Math.random() * load.keyCount));
  const put = (): Call => ({ path: paths.put, request: putRequest(keyOf(next()), value) });
  const get = (): Call => ({ path: paths.range, request: getRequest(keyOf(next()), load.serializable ?? false) });
  const makers = {
    put,
    get,
    range: () => rangeCall(load.keyCount),
    mixed: () => (Math.random() < 0.25 ? put() : get()),
    txn: () => txnCall(keyOf(next()), value),
    count: countCall,
    page: () => pageCall(keyOf(next())),
    watch: put,
  } satisfies Record<CallKind, () => Call>;
  return makers[kind];
}

/** Encodes a PutRequest with this key and value. */
export function putRequest(key: Uint8Array, value: Uint8Array): Uint8Array {
  return PutRequest.encode(PutRequest.create({ key, value }));
}

function getRequest(key: Uint8Array, serializable: boolean): Uint8Array {
  return RangeRequest.encode(RangeRequest.create({ key, serializable }));
}

function rangeCall(keyCount: number): Call {
  const start = Math.floor(Math.random() * Math.max(1, keyCount - rangeKeys));
  const request = RangeRequest.create({ key: keyOf(start), rangeEnd: keyOf(start + rangeKeys) });
  return { path: paths.range, request: RangeRequest.encode(request) };
}

/** Returns a Txn call that puts the key only if it exists, and reads the key in either case. */
function txnCall(key: Uint8Array, value: Uint8Array): Call {
  const read = RequestOp.create({ requestRange: RangeRequest.create({ key }) });
  const write = RequestOp.create({ requestPut: PutRequest.create({ key, value }) });
  const exists = Compare.create({ key, result: CompareResult.GREATER, target: CompareTarget.VERSION, version: 0 });
  const request = TxnRequest.create({ compare: [exists], success: [write, read], failure: [read] });
  return { path: paths.txn, request: TxnRequest.encode(request) };
}

const everything = Uint8Array.of(0);

function countCall(): Call {
  const request = RangeRequest.create({ key: everything, rangeEnd: everything, countOnly: true });
  return { path: paths.range, request: RangeRequest.encode(request) };
}

function pageCall(start: Uint8Array): Call {
  const request = RangeRequest.create({ key: start, rangeEnd: everything, limit: pageKeys });
  return { path: paths.range, request: RangeRequest.encode(request) };
}

/** The gRPC path of the Watch RPC. */
export const watchPath = "/etcdserverpb.Watch/Watch";

/** Encodes the request to watch one key. */
export function watchRequest(key: Uint8Array): Uint8Array {
  return WatchRequest.encode(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key }) }));
}
