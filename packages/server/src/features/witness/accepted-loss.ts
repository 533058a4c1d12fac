/**
 * Lets a recovery with `--accept-data-loss` replace exactly one fence (ADR 0033). Otherwise it could undo a later
 * decision, and two recovered clusters could keep replacing each other's fence. The object `replaced-NONCE` names that
 * fence, and is written first.
 */
import { encodeText } from "@etcd-ts/proto";
import { equalBytes } from "../../lib/bytes.ts";
import type { FenceOwner } from "../../state/membership/index.ts";
import { fenceText } from "./fence-files.ts";
import { folderOf, type WitnessPlace } from "./witness-place.ts";

/** A recovery, and the payload of the record that it is about to replace. */
export interface Replacement extends Pick<FenceOwner, "nonce"> {
  readonly payload: Uint8Array;
}

/**
 * Returns whether the recovery has not begun to replace any other record. The result may be stale. Rejects if the store
 * fails.
 */
export async function isLossUnused(place: WitnessPlace, { nonce, payload }: Replacement): Promise<boolean> {
  const stored = await place.store.read(nameOf(place, nonce));
  return stored === undefined || equalBytes(stored.bytes, markOf(payload));
}

/** Uses the accepted loss for this record. Returns false unless that is confirmed. Rejects if the store fails. */
export async function useLoss(place: WitnessPlace, { nonce, payload }: Replacement): Promise<boolean> {
  const name = nameOf(place, nonce);
  const bytes = markOf(payload);
  if (await place.store.swap(name, { expected: undefined, bytes })) return true;

  const stored = await place.store.read(name);
  return stored !== undefined && equalBytes(stored.bytes, bytes);
}

function nameOf({ witnessId }: WitnessPlace, nonce: number): string {
  return `${folderOf(witnessId)}/replaced-${nonce}`;
}

function markOf(payload: Uint8Array): Uint8Array {
  return encodeText(`${fenceText(payload)}\n`);
}
