/**
 * Decides whether an old witness shows that another history has superseded that of a member's cluster (ADR 0033): the
 * old members have overruled the cluster's fence, or the cluster of a quorum recovery has written a later one.
 */
import { within } from "../../lib/wait.ts";
import { entriesAfter, memberPaths, type StoredHistory, type Supersession } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { membershipAfter } from "../../state/apply/index.ts";
import { formatId, type OldWitness } from "../../state/membership/index.ts";
import { type Claim, checkClaim, decodeRecord, fenceText, readOverruledFences } from "../witness/index.ts";
import { addressOf, type RecoveryPorts, withPlace } from "./consult-witness.ts";
import type { Directories, Survivor } from "./survivor.ts";

/**
 * The timeout for reading an old witness before a start. It is short, because a start must not depend on that witness.
 */
const readMsMax = 2_000;

const loses = "the writes that the other cluster lacks, which are set aside in this data directory";

/** The evidence in a witness that another history was chosen. */
export type Superseded = Required<Supersession>;
/**
 * Returns the evidence against a stopped member's history. An old witness that fails or responds too late shows none.
 */
export async function findSupersessions(ports: RecoveryPorts, survivor: Survivor): Promise<Superseded[]> {
  const readings = oldWitnessesOf(survivor.history).map(async (witness) => {
    const reading = withPlace(ports, addressOf(witness, survivor), (place) => checkClaim(place, witness));
    const claim = await within(ports.clock, readMsMax, reading);
    return claim === undefined || claim instanceof Error ? [] : supersessionsBy(witness, claim);
  });
  return (await Promise.all(readings)).flat();
}

/**
 * Returns the first evidence that an operator has not overruled on a member's data directory. That member must wait.
 */
export async function firstInForce(
  evidence: readonly Superseded[],
  disk: Disk,
  directories: Directories,
): Promise<Superseded | undefined> {
  if (evidence.length === 0) return undefined;

  const overruled = await readOverruledFences({ disk, memberDir: memberPaths(directories).member });
  return evidence.find(({ fence }) => !overruled.includes(fence));
}

/** Returns the evidence in the state of an old witness: none unless another cluster has the claim. */
export function supersessionsBy(witness: OldWitness, { kind, payload }: Claim): Superseded[] {
  if (kind !== "fenced" && kind !== "overruled") return [];

  const reason =
    kind === "fenced"
      ? `the cluster of a quorum recovery on member ${formatId(decodeRecord(payload).writer)} has ` +
        "fenced the old witness, and may be serving"
      : "an operator has abandoned this cluster's quorum recovery, and the old cluster may be serving";
  const code = kind === "fenced" ? "fenced" : "abandoned";
  return [{ code, reason, loses, mayKeepData: true, fence: fenceText(payload), witnessId: formatId(witness.id) }];
}

/** Returns a member's old witnesses, with the committed changes that its store lacks after a crash. */
export function oldWitnessesOf({ raftLog, appliedIndex, membership }: StoredHistory): readonly OldWitness[] {
  const { commit } = raftLog.initialState().hardState;
  const committed = entriesAfter(raftLog, appliedIndex).filter(({ index }) => index <= commit);
  return membershipAfter(membership, committed).oldWitnesses;
}
