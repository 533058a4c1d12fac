/**
 * Keeps a recovery drill on a copy away from the original cluster's witness, which a real recovery must fence.
 * `etcdutl recover-quorum` has `--drill` to say which it is, but etcd's `--force-new-cluster` is used for both.
 */
import type { Disk } from "../../ports/index.ts";
import { forgetFencedWitness } from "./abandonment.ts";
import type { WitnessActivity } from "./consult-witness.ts";
import { pendingFolderIn } from "./pending-fence.ts";

/**
 * Returns whether `--force-new-cluster` at a new address is a drill, because the original cluster may be serving. It is not if the
 * member's newest data meets a running holder of the witness: that is how a pair looks after its link was cut.
 */
export function looksLikeDrill({ mayBeServing, isCopy, holderId }: WitnessActivity): boolean {
  return mayBeServing && (isCopy || holderId === undefined);
}

/** Durably removes the files that tie a copy to its original's witnesses, including its pending fences and its token. */
export async function detachFromWitness(disk: Disk, memberDir: string): Promise<void> {
  await forgetFencedWitness(disk, memberDir);
  await disk.remove(pendingFolderIn(memberDir));
  await disk.remove(`${memberDir}/witness-token`);
  await disk.syncDirectory(memberDir);
}
