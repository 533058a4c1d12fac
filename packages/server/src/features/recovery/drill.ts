/**
 * Tells a recovery drill from a real recovery on an older image of a member. Both run on an outdated copy of a data directory. A drill
 * must leave the witness to the running cluster. A real recovery must fence it, or the member's newer disk could lead with it later.
 */
import { waitMs } from "../../lib/wait.ts";
import type { WitnessEvidence } from "../witness/index.ts";
import { type RecoveryPorts, signOfLifeMs, withWitness } from "./consult-witness.ts";
import type { RecoveryRequest } from "./recovery-files.ts";
import type { Survivor } from "./survivor.ts";

/** A quorum recovery that a starting member is about to carry out. */
export interface ForcedRecovery {
  readonly survivor: Survivor;
  /** The request to carry out; undefined for `--force-new-cluster`. */
  readonly request: RecoveryRequest | undefined;
  /** Whether the advertised peer URLs differ from the member's stored ones, as when a copy is started for a recovery drill. */
  readonly hasMoved: boolean;
}

/**
 * Returns the IDs of the members that renew their witness tokens, which takes `signOfLifeMs`. The survivor's own ID stands for the
 * original of its data directory. Returns the error if the store fails, and undefined if there is no witness.
 */
export function findRunningMembers(
  ports: RecoveryPorts,
  { survivor, hasMoved }: ForcedRecovery,
): Promise<ReadonlySet<bigint> | Error | undefined> {
  return withWitness(ports, survivor, async (witness) => {
    const { isCopy, record } = await witness.consult();
    // Do not delay an ordinary recovery. Its data can turn out to be a copy only if a running original renews the token meanwhile.
    if (!isCopy && !hasMoved) return new Set([survivor.memberId]);

    const ids = [...new Set([...survivor.membership.voters.map(({ id }) => id), survivor.memberId, record.writer])];
    const readTokens = () => Promise.all(ids.map((id) => witness.tokenOf(id)));
    const before = await readTokens();
    await waitMs(ports.clock, signOfLifeMs);
    const after = await readTokens();
    return new Set(ids.filter((_, at) => before[at] !== after[at]));
  });
}

/**
 * Returns whether the survivor is a copy whose original cluster may be serving. `running` is the result of `findRunningMembers`, and
 * `evidence` was read after it.
 */
export function isDrill(
  { memberId, membership }: Survivor,
  { evidence, running }: { readonly evidence: WitnessEvidence; readonly running: ReadonlySet<bigint> },
): boolean {
  const { isCopy, holder } = evidence;
  if (!isCopy || running.size === 0) return false;
  if (running.has(memberId)) return true;

  // Members that are no majority cannot serve while a stopped member holds the witness.
  const isHolderStopped = holder !== undefined && !running.has(holder.id);
  return !isHolderStopped || 2 * running.size > membership.voters.length;
}
