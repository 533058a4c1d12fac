/**
 * Gathers the evidence that another cluster may be running, which makes a quorum recovery pause its writes (ADR 0033).
 *
 * Invariant: a witness that has shown another cluster is not forgotten just because it cannot be read now.
 */
import { memberPaths } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { FenceMemory, fenceText } from "../witness/index.ts";
import { rivalIn, type WitnessFinding } from "./consult-witness.ts";
import type { Superseded } from "./supersession.ts";
import type { Survivor } from "./survivor.ts";

/** Maps the hexadecimal ID of each witness that has shown another cluster to the `fenceText` of its record. */
export type Rivals = Readonly<Record<string, string>>;

/**
 * The fence for which a data directory is waiting, and the hexadecimal ID of its witness. Both are unset for any
 * other cause.
 */
export interface WaitFence {
  readonly witnessId?: string | undefined;
  readonly fence?: string | undefined;
}

/** The current evidence of a survivor's witnesses, and the rivals that a request has stored. */
interface Sightings {
  readonly survivor: Survivor;
  readonly requested: Rivals | undefined;
  readonly witness: WitnessFinding | undefined;
  readonly superseded: readonly Superseded[];
}

/**
 * Returns the rivals to store in a request: those of an earlier request for the same state, and those that were read
 * now.
 */
export function rivalsOfRequest({ survivor, requested, witness, superseded }: Sightings): Rivals {
  const rivals = { ...requested };
  for (const { witnessId, fence } of superseded) rivals[witnessId] = fence;

  const rival = rivalIn(witness);
  if (survivor.witness !== undefined && rival !== undefined) rivals[formatId(survivor.witness.id)] = rival;
  return rivals;
}

/**
 * Returns the rivals of a starting recovery, with those that the member itself has seen. Later evidence replaces
 * earlier evidence. A current witness that was read adds none, because the recovery fences it and waits for its users
 * to stop.
 */
export async function rivalsOfStart(
  disk: Disk,
  sightings: Sightings & { readonly waitRecord: WaitFence | undefined },
): Promise<Rivals> {
  const { survivor, waitRecord: { witnessId, fence } = {} } = sightings;
  const failure = sightings.witness instanceof Error ? sightings.witness : undefined;

  const remembered = failure && (await rememberedRival(disk, survivor));
  const stoppedBy = witnessId !== undefined && fence !== undefined && { [witnessId]: fence };
  return { ...remembered, ...stoppedBy, ...rivalsOfRequest({ ...sightings, witness: failure }) };
}

/** Returns the last fence that the member has read in its current witness, unless that is void. */
async function rememberedRival(disk: Disk, survivor: Survivor): Promise<Rivals> {
  const { witness } = survivor;
  if (witness === undefined) return {};

  const { fence } = await FenceMemory.load({ disk, memberDir: memberPaths(survivor).member }, witness.id);
  return fence === undefined || fence.isVoid ? {} : { [formatId(witness.id)]: fenceText(fence.payload) };
}
