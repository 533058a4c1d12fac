/**
 * The state machine of a cluster's claim to an old witness (ADR 0033). A recovered cluster has the claim while the
 * record holds its fence, unless the object `overruled` names that fence. Then the cluster of the old members has it.
 *
 *   an operator changes the witness ──▶ watching ◀── the leader reads the claim ── overruling ◀── --keep this
 *   a quorum recovery ──▶ fencing ── the leader reads the claim ──▶ fenced
 *
 * The state is replicated. `judgeClaim` maps it and the content of the store to the next step of a member.
 *
 * Invariants: at most one cluster has the claim to a fenced witness. A claim applies only to the record that was read.
 */
import { encodeText } from "@etcd-ts/proto";
import { isFenced } from "@etcd-ts/raft";
import { type FenceOwner, formatId, type OldWitness, type PendingClaim } from "../../state/membership/index.ts";
import { isLossUnused, useLoss } from "./accepted-loss.ts";
import { fenceText } from "./fence-files.ts";
import { announceOverruling, decodeRecord, isOverruled, isOwnedBy, nextFence } from "./witness-fence.ts";
import { objectName, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

/** The recorded state of a cluster's claim. The first two states are the old members', the others a recovery's. */
export type ClaimState =
  | { readonly name: "watching" }
  | { readonly name: "overruling"; readonly voidFences: readonly string[] }
  | ({ readonly name: "fencing"; readonly owner: FenceOwner } & PendingClaim)
  | { readonly name: "fenced"; readonly owner: FenceOwner };

/** The result of reading an old witness, for one cluster. */
export interface Claim {
  /**
   * `held`: the cluster has the claim. `unfenced`: it needs none. `open`: it may claim the witness. `accepted`: it may,
   * because its recovery has accepted the loss. `fenced`: the cluster of another recovery has the claim.
   * `overruled`: the old members have, in spite of this cluster's fence.
   */
  readonly kind: "held" | "unfenced" | "open" | "accepted" | "fenced" | "overruled";
  /** The payload of the record. */
  readonly payload: Uint8Array;
}

/** Returns the state of a claim from the fields in which it is stored. */
export function claimStateOf({ owner, pending }: OldWitness): ClaimState {
  if (owner !== undefined) return pending ? { name: "fencing", owner, ...pending } : { name: "fenced", owner };
  return pending ? { name: "overruling", voidFences: pending.voidFences } : { name: "watching" };
}

/** Reads who has the claim to a cluster's old witness. Writes nothing. Rejects if a read fails. */
export async function checkClaim(place: WitnessPlace, witness: OldWitness): Promise<Claim> {
  const state = claimStateOf(witness);
  const payload = await new WitnessRecord(place).read();
  const wasOverruled = isFenced(decodeRecord(payload)) && (await isOverruled(place, payload));

  const kind = judgeClaim(state, { payload, wasOverruled });
  if (kind !== "accepted" || state.name !== "fencing") return { kind, payload };
  return { kind: (await isLossUnused(place, { nonce: state.owner.nonce, payload })) ? kind : "fenced", payload };
}

function judgeClaim(
  state: ClaimState,
  { payload, wasOverruled }: { readonly payload: Uint8Array; readonly wasOverruled: boolean },
): Claim["kind"] {
  const record = decodeRecord(payload);
  if (!isFenced(record)) return "owner" in state ? "open" : "unfenced";
  if ("owner" in state && isOwnedBy(record, state.owner)) return wasOverruled ? "overruled" : "held";

  // The record has the fence of another cluster.
  const text = fenceText(payload);
  switch (state.name) {
    case "watching":
      return wasOverruled ? "held" : "fenced";
    case "overruling":
      if (wasOverruled) return "held";
      return state.voidFences.includes(text) ? "open" : "fenced";
    case "fencing":
      if (!wasOverruled && state.voidFences.includes(text)) return "open";
      return state.acceptsLoss ? "accepted" : "fenced";
    case "fenced":
      return "fenced";
  }
}

/**
 * Claims an old witness that was found in this state. Returns false if the state has changed since. Rejects if the
 * store fails.
 */
export async function writeClaim(place: WitnessPlace, witness: OldWitness, { kind, payload }: Claim): Promise<boolean> {
  const state = claimStateOf(witness);
  if (!("owner" in state)) return await announceOverruling(place, payload);

  // A loss that is used up still allows the claim if an operator has overruled this fence too.
  const { owner } = state;
  const acceptsLoss = state.name === "fencing" && state.acceptsLoss;
  const isAccepted = acceptsLoss && (await useLoss(place, { nonce: owner.nonce, payload }));
  if (kind === "accepted" && !isAccepted) return false;

  const fence = nextFence(decodeRecord(payload), { ...owner, mayLack: true });
  return await new WitnessRecord(place).replace(payload, fence);
}

/**
 * Replaces the member's token in an old witness that has no fence. A recovery on data from before the change of the
 * witness then sees that this cluster is running, instead of fencing it unawares. Rejects if the store fails.
 */
export async function showSignOfLife(place: WitnessPlace): Promise<void> {
  const name = objectName(place, "token");
  const stored = await place.store.read(name);
  const bytes = encodeText(formatId(place.random.uint64()));
  await place.store.swap(name, { expected: stored?.version, bytes });
}
