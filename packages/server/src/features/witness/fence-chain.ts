/**
 * Lets any member of a recovered cluster check and renew that cluster's fence (ADR 0033). Old members that overrule a fence move on
 * to the successor of the witness, so the cluster must have fenced a chain: its old witness, and the successor of each overruled one.
 *
 * Invariant: a fence replaces only the record that was read.
 */
import { isFenced } from "@etcd-ts/raft";
import { equalBytes } from "../../lib/bytes.ts";
import type { FenceOwner } from "../../state/membership/index.ts";
import { decodeRecord, isOwnedBy, nextFence } from "./witness-fence.ts";
import { objectName, successorOf, WitnessError, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

/** Maximum length of a chain. Each link takes a `rejoin --keep-data` on both sides. */
const linksMax = 32;

/** A witness with which other members may be serving beside the recovered cluster. */
export interface FenceBreach {
  /** `open`: the record has no fence. `rival`: it has another recovery's. `overruled`: the old members go on in spite of the fence. */
  readonly kind: "open" | "rival" | "overruled";
  readonly witnessId: bigint;
  /** The payload of the record. */
  readonly payload: Uint8Array;
}

/** Returns the first breach in the chain that begins at `first`, if there is one. Writes nothing. Rejects if a witness cannot be read. */
export async function findBreach(first: WitnessPlace, owner: FenceOwner): Promise<FenceBreach | undefined> {
  let place = first;
  for (let link = 0; link < linksMax; link++) {
    const payload = await new WitnessRecord(place).read().catch((error: Error) => {
      // The old members announce an overruling before they create the successor.
      if (place === first || !(error instanceof WitnessError && error.failure === "missing")) throw error;
    });
    if (payload === undefined) return undefined;

    const record = decodeRecord(payload);
    const { witnessId } = place;
    if (!isFenced(record)) return { kind: "open", witnessId, payload };
    if (!isOwnedBy(record, owner)) return { kind: "rival", witnessId, payload };

    const overruled = await place.store.read(objectName(place, "overruled"));
    if (overruled === undefined) return undefined;
    if (equalBytes(overruled.bytes, payload)) return { kind: "overruled", witnessId, payload };
    place = { ...place, witnessId: successorOf(witnessId) };
  }
  throw new WitnessError("damaged", `its fence was overruled more than ${linksMax} times`);
}

/** Writes a new fence to the witness of a breach. Returns false, and leaves the record alone, if it has changed since it was read. */
export async function closeBreach(
  place: WitnessPlace,
  { witnessId, payload }: FenceBreach,
  owner: FenceOwner,
): Promise<boolean> {
  const fence = nextFence(decodeRecord(payload), { ...owner, mayLack: true });
  return await new WitnessRecord({ ...place, witnessId }).replace(payload, fence);
}
