/**
 * Read-only transactions. They are not proposed, but evaluated locally, after a read index unless they are
 * serializable. A short one is served immediately; a longer one is streamed in slices, so that it delays neither writes
 * nor heartbeats.
 */
import { etcdError, raw, type TxnRequest } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { deferReads, isFailure, type MvccStore, TxnReading } from "../../state/mvcc/index.ts";
import { failCall, guard } from "./fail-call.ts";
import type { LongRead, LongReads } from "./long-reads.ts";
import { TxnStream } from "./txn-stream.ts";
import type { V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Maximum bytes of records and number of keys that a transaction may read and still be served without yielding. */
const firstSlice = { bytesMax: 1024 * 1024, keysMax: 2048 } as const;

/** A Txn call and its dependencies. */
export interface ReadTxnParts {
  readonly router: V3Router;
  readonly member: V3Member;
  readonly reads: LongReads;
  readonly call: UnaryCall;
}

/** Authorizes and serves a read-only transaction. */
export function readTxn(parts: ReadTxnParts, request: TxnRequest): void {
  const { router, member, call } = parts;
  call.observedAs = "readonlyTxn";

  const evaluate = () =>
    guard(router, call, () => {
      router.callers.mustReadTxn(call, request);
      begin(parts, request);
    });

  if (isSerializable(request)) return evaluate();
  member.linearizableRead((error) => (error === undefined ? evaluate() : failCall(router, call, error)));
}

function isSerializable(request: TxnRequest): boolean {
  return [...request.success, ...request.failure].every(({ requestRange }) => requestRange?.serializable === true);
}

function begin(parts: ReadTxnParts, request: TxnRequest): void {
  const { router, member, reads, call } = parts;
  const fail = (error: unknown) => failCall(router, call, error);
  const start = () => {
    const response = readShort(member.store, request);
    if (response === undefined) return call.onCancel(reads.run(longTxn(parts, request), fail, call));
    response.header = member.header(response.header?.revision ?? 0);
    call.reply(raw.TxnResponseRaw.encode(response));
  };

  reads.serve(call, start, fail);
}

/**
 * Evaluates a read-only transaction and returns its response, or undefined if it exceeds the limits of `firstSlice`.
 */
function readShort(store: MvccStore, request: TxnRequest): raw.TxnResponseRaw | undefined {
  const reading = TxnReading.open(store, request);
  if (isFailure(reading)) throw etcdError(reading.error);
  try {
    const refusal = reading.step(firstSlice);
    if (refusal !== undefined) throw etcdError(refusal.error);
    return reading.done ? reading.response() : undefined;
  } finally {
    reading.close();
  }
}

/**
 * Serves a read-only transaction in slices. The transaction holds nothing while it waits for a slot, and is evaluated
 * again once it has one.
 */
function* longTxn({ member, reads, call }: ReadTxnParts, request: TxnRequest): LongRead {
  const { store } = member;
  yield reads.transactions;
  const txn = deferReads(store, request);
  if (isFailure(txn)) throw etcdError(txn.error);
  yield* new TxnStream(store, txn, member.header(store.currentRevision)).send(call, reads);
}
