/** Applies a DeleteRange request, which writes a tombstone for every key in an interval. */
import type { DeleteRangeRequest, raw } from "@etcd-ts/proto";
import { atOnce, type Slices } from "../../../lib/slices.ts";
import { intervalOf } from "../key-interval.ts";
import type { MvccStore } from "../store.ts";
import type { WriteTxn } from "../write-txn.ts";
import { type Applied, type ApplyContext, revisionHeader } from "./applied.ts";

/** Applies a delete request; it cannot fail. */
export function applyDeleteRange(
  store: MvccStore,
  request: DeleteRangeRequest,
  ctx: ApplyContext,
): Applied<raw.DeleteRangeResponseRaw> {
  return atOnce(applyDeleteRangeInSlices(store, request, ctx));
}

/**
 * Like `applyDeleteRange`, but yields between slices of a large deletion. See `MvccStore.writeInSlices` for the
 * caller's duties.
 */
export function* applyDeleteRangeInSlices(
  store: MvccStore,
  request: DeleteRangeRequest,
  ctx: ApplyContext,
): Slices<Applied<raw.DeleteRangeResponseRaw>> {
  let response: raw.DeleteRangeResponseRaw = { header: undefined, deleted: 0, prevKvs: [] };
  const changes = yield* store.writeInSlices(ctx.leases, function* (txn) {
    response = yield* writeDeleteRange(store, txn, request);
  });
  return { response: { ...response, header: revisionHeader(store.currentRevision) }, changes };
}

/** Deletes the keys of a request inside a transaction and returns the response. */
export function* writeDeleteRange(
  store: MvccStore,
  txn: WriteTxn,
  { key, rangeEnd, prevKv }: DeleteRangeRequest,
): Slices<raw.DeleteRangeResponseRaw> {
  const interval = intervalOf(key, rangeEnd);
  if (prevKv) txn.tally.range();
  const prevKvs = prevKv ? yield* store.recordsInSlices(interval, txn.revision) : [];
  const deleted = yield* txn.deleteInSlices(interval);
  return { header: revisionHeader(txn.revision), deleted, prevKvs };
}
