/** Applies a put request, alone or in a transaction: writes a new version of one key. */
import { KeyValue, type PutRequest, type raw } from "@etcd-ts/proto";
import { type Failure, failure } from "../failure.ts";
import type { MvccStore } from "../store.ts";
import type { LeaseAttachments, WriteTxn } from "../write-txn.ts";
import { type Applied, type ApplyContext, revisionHeader } from "./applied.ts";

/** Applies a put request. Returns its result, or the failure that prevents it from being applied. */
export function applyPut(
  store: MvccStore,
  request: PutRequest,
  ctx: ApplyContext,
): Applied<raw.PutResponseRaw> | Failure {
  // A write transaction cannot roll back, so make every check before starting it.
  const refused = refusedLease(request, ctx.leases) ?? refusedIgnore(store, request);
  if (refused !== undefined) return refused;

  let prevKv: Uint8Array | undefined;
  const changes = store.write(ctx.leases, (txn) => {
    prevKv = writePut(store, txn, request);
  });

  return { response: { header: revisionHeader(store.currentRevision), prevKv }, changes };
}

/**
 * Checks a put in a transaction against the state before the transaction. Returns the reason for rejecting it, or
 * undefined if it can be applied.
 */
export function refusedPut(store: MvccStore, request: PutRequest, leases: LeaseAttachments): Failure | undefined {
  return refusedIgnore(store, request) ?? refusedLease(request, leases);
}

/** Writes a validated put. Returns the encoded previous version if the request sets `prevKv`. */
export function writePut(store: MvccStore, txn: WriteTxn, request: PutRequest): Uint8Array | undefined {
  const { key, ignoreValue, ignoreLease } = request;
  const wantsPrevious = request.prevKv || ignoreValue || ignoreLease;
  if (wantsPrevious) txn.tally.range();
  const previous = wantsPrevious ? store.get(key, txn.revision) : undefined;

  const before = previous !== undefined && (ignoreValue || ignoreLease) ? KeyValue.decode(previous) : undefined;
  txn.put(key, {
    value: ignoreValue && before !== undefined ? before.value : request.value,
    lease: ignoreLease && before !== undefined ? before.lease : request.lease,
  });

  return request.prevKv ? previous : undefined;
}

function refusedLease({ lease }: PutRequest, leases: LeaseAttachments): Failure | undefined {
  return lease !== 0n && !leases.exists(lease) ? failure("leaseNotFound") : undefined;
}

/** Returns `keyNotFound` for a put with `ignoreValue` or `ignoreLease` of a key that does not exist. */
function refusedIgnore(store: MvccStore, { key, ignoreValue, ignoreLease }: PutRequest): Failure | undefined {
  return (ignoreValue || ignoreLease) && store.newest(key) === undefined ? failure("keyNotFound") : undefined;
}
