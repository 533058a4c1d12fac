/**
 * Checks and writes a cluster's claim to an old witness (ADR 0033). A recovered cluster has the claim while the record holds its
 * fence, unless the object `overruled` names that fence. Then the cluster of the old members has it.
 *
 * Invariants: at most one cluster has the claim to a fenced witness. A claim applies only to the record that was read.
 */
import { isFenced } from "@etcd-ts/raft";
import { formatId, type OldWitness } from "../../state/membership/index.ts";
import { isLossUnused, useLoss } from "./accepted-loss.ts";
import { fenceText } from "./fence-files.ts";
import { announceOverruling, decodeRecord, isOverruled, isOwnedBy, nextFence } from "./witness-fence.ts";
import { objectName, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

/** The state of an old witness, for one cluster. */
export interface Claim {
  /**
   * `held`: the cluster has the claim. `unfenced`: it needs none. `open`: it may claim the witness. `accepted`: it may, because its
   * recovery has accepted the loss. `fenced`: the cluster of another recovery has the claim.
   * `overruled`: the old members have, in spite of this cluster's fence.
   */
  readonly kind: "held" | "unfenced" | "open" | "accepted" | "fenced" | "overruled";
  /** The payload of the record. */
  readonly payload: Uint8Array;
}

/** Reads who has the claim to a cluster's old witness. Writes nothing. Rejects if a read fails. */
export async function checkClaim(place: WitnessPlace, { owner, pending }: OldWitness): Promise<Claim> {
  const payload = await new WitnessRecord(place).read();
  const record = decodeRecord(payload);
  if (!isFenced(record)) return { kind: owner === undefined ? "unfenced" : "open", payload };

  const wasOverruled = await isOverruled(place, payload);
  const isVoid = !wasOverruled && pending?.voidFences.includes(fenceText(payload)) === true;
  if (owner === undefined && wasOverruled) return { kind: "held", payload };
  if (owner === undefined) return { kind: isVoid ? "open" : "fenced", payload };
  if (isOwnedBy(record, owner)) return { kind: wasOverruled ? "overruled" : "held", payload };
  if (isVoid) return { kind: "open", payload };

  const isAccepted = pending?.acceptsLoss === true && (await isLossUnused(place, { nonce: owner.nonce, payload }));
  return { kind: isAccepted ? "accepted" : "fenced", payload };
}

/** Claims an old witness that was found in this state. Returns false if the state has changed since. Rejects if the store fails. */
export async function writeClaim(
  place: WitnessPlace,
  { owner, pending }: OldWitness,
  { kind, payload }: Claim,
): Promise<boolean> {
  if (owner === undefined) return await announceOverruling(place, payload);

  // A loss that is used up still allows the claim if an operator has overruled this fence too.
  const isAccepted = pending?.acceptsLoss === true && (await useLoss(place, { nonce: owner.nonce, payload }));
  if (kind === "accepted" && !isAccepted) return false;

  const fence = nextFence(decodeRecord(payload), { ...owner, mayLack: true });
  return await new WitnessRecord(place).replace(payload, fence);
}

/**
 * Replaces the member's token in an old witness that has no fence. A recovery on data from before the change of the witness then sees
 * that this cluster is running, instead of fencing it unawares. Rejects if the store fails.
 */
export async function showSignOfLife(place: WitnessPlace): Promise<void> {
  const name = objectName(place, "token");
  const stored = await place.store.read(name);
  const bytes = new TextEncoder().encode(formatId(place.random.uint64()));
  await place.store.swap(name, { expected: stored?.version, bytes });
}
