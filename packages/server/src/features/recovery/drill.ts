/**
 * Keeps a recovery drill on a copy away from the original cluster's witness, which a real recovery must fence.
 * `etcdutl recover` has `--as-copy` to say which it is, but etcd's `--force-new-cluster` is used for both.
 */
import type { Disk } from "../../ports/index.ts";
import { tokenPathIn } from "../witness/index.ts";
import type { WitnessActivity } from "./consult-witness.ts";

/**
 * Returns whether `--force-new-cluster` at a new address is a drill, because the original cluster may be serving. It is
 * not if the member's newest data meets a running holder of the witness: that is how a pair looks after its link was
 * cut.
 */
export function looksLikeDrill({ mayBeServing, isCopy, holderId }: WitnessActivity): boolean {
  return mayBeServing && (isCopy || holderId === undefined);
}

/** Durably removes the token that ties a copy to its original's witness. */
export async function detachFromWitness(disk: Disk, memberDir: string): Promise<void> {
  await disk.remove(tokenPathIn(memberDir));
  await disk.syncDirectory(memberDir);
}
