/**
 * Read-only transactions. They are not proposed, but evaluated locally, after a read index unless they are
 * serializable. A short one is served immediately; a longer one is read in slices, so that it delays neither writes nor
 * heartbeats.
 */
import { etcdError, raw, type TxnRequest } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import { isFailure, TxnReading } from "../../mvcc/index.ts";
import { failCall, guard } from "./fail-call.ts";
import type { LongRead, LongReads } from "./long-reads.ts";
import type { V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** Budget of the first slice: bytes of records, and keys visited. */
const firstSlice = { bytesMax: 1024 * 1024, keysMax: 2048 } as const;
/** Budget of each later slice: about a millisecond of work. */
const slice = { bytesMax: 512 * 1024, keysMax: 512 } as const;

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
  const reading = open(parts, request);
  if (!isContinued(reading, firstSlice)) respond(parts, reading);
  else if (parts.call.cancelled) reading.close();
  else {
    const fail = (error: unknown) => failCall(parts.router, parts.call, error);
    parts.call.onCancel(parts.reads.run(longTxn(parts, request, reading), fail));
  }
}

function open({ member }: ReadTxnParts, request: TxnRequest): TxnReading {
  const reading = TxnReading.open(member.store, request);
  if (isFailure(reading)) throw etcdError(reading.error);
  return reading;
}

/** Reads one slice and returns whether more remains. Closes the reading if it throws. */
function isContinued(reading: TxnReading, budget: typeof firstSlice | typeof slice): boolean {
  let failed = true;
  try {
    const refusal = reading.step(budget);
    if (refusal !== undefined) throw etcdError(refusal.error);
    failed = false;
  } finally {
    if (failed) reading.close();
  }
  return !reading.done;
}

function respond({ member, call }: ReadTxnParts, reading: TxnReading): void {
  const response = reading.response();
  response.header = member.header(response.header?.revision ?? 0);
  call.reply(raw.TxnResponseRaw.encode(response));
}

/**
 * Serves a read-only transaction in slices. It buffers its whole response, so concurrency is limited; a queued one
 * restarts when it gets a slot.
 */
function* longTxn(parts: ReadTxnParts, request: TxnRequest, begun: TxnReading): LongRead {
  const { transactions } = parts.reads;
  let reading = begun;
  try {
    if (transactions.hasRoom) yield transactions;
    else {
      reading.close();
      yield transactions;
      reading = open(parts, request);
    }
    while (isContinued(reading, slice)) yield;
    respond(parts, reading);
  } finally {
    reading.close();
  }
}
