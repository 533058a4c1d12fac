/**
 * Queries the surviving member's witness to find out whether another member has continued alone, and whether that member is still
 * running.
 */

import { AssertionError } from "../../lib/assert.ts";
import { waitMs } from "../../lib/wait.ts";
import { type MemberPorts, memberPaths } from "../../member/index.ts";
import { type WitnessEvidence, WitnessFence, type WitnessOptions } from "../witness/index.ts";
import type { Survivor } from "./survivor.ts";

/** Maximum time that a running member takes to renew its token and read the witness record. It does both every 10 s. */
export const signOfLifeMs = 15_000;
const pollMs = 1_000;

/** The I/O interfaces that a recovery uses. */
export interface RecoveryPorts extends Pick<MemberPorts, "disk" | "clock" | "random" | "log" | "openBackend"> {
  readonly witness?: WitnessOptions | undefined;
}

/** The evidence from a witness, or the error that prevented reading it. */
export type WitnessFinding = (WitnessEvidence & { readonly isHolderRunning: boolean }) | Error;

/**
 * Returns the evidence in the witness, or undefined if there is no witness. If another member holds the witness, waits for up to
 * `signOfLifeMs` to see whether that member renews its token. It does not wait if `holderToken` gives that
 * member's token from an earlier call.
 */
export function consultWitness(
  ports: RecoveryPorts,
  { survivor, holderToken }: { readonly survivor: Survivor; readonly holderToken?: string | undefined },
): Promise<WitnessFinding | undefined> {
  return withWitness(ports, survivor, async (witness) => {
    let evidence = await witness.consult();
    const token = holderToken ?? evidence.holder?.token;

    const endMs = ports.clock.nowMs() + (holderToken === undefined ? signOfLifeMs : 0);
    while (token !== undefined && evidence.holder?.token === token && ports.clock.nowMs() < endMs) {
      await waitMs(ports.clock, pollMs);
      evidence = await witness.consult();
    }
    return { ...evidence, isHolderRunning: evidence.holder !== undefined && evidence.holder.token !== token };
  });
}

/** Runs `use` on the survivor's witness. Returns the error if the store fails, and undefined if there is no witness. */
export async function withWitness<Result>(
  { witness: access, disk, random }: RecoveryPorts,
  survivor: Survivor,
  use: (witness: WitnessFence) => Promise<Result>,
): Promise<Result | Error | undefined> {
  const { witness, memberId, clusterId } = survivor;
  if (witness === undefined) return undefined;
  if (access === undefined) return new Error("this process has no access to stores");

  // While the witness is idle, only a witness epoch that begins after the survivor's commit index can have committed entries without
  // the survivor.
  const epoch = witness.epoch || survivor.commit;
  const memberDir = memberPaths(survivor).member;
  try {
    const store = await access.open(witness.url);
    const place = { store, random, witnessId: witness.id, clusterId, memberId };
    return await use(new WitnessFence(place, { disk, memberDir, epoch })).finally(() => store.close());
  } catch (error) {
    if (error instanceof AssertionError) throw error;
    return error as Error;
  }
}
