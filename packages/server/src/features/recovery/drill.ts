/**
 * Recognizes a recovery drill with `--force-new-cluster`. A drill must leave the witness to the running cluster, and a real recovery
 * must fence it. `etcdutl recover-quorum` has `--drill` to say which it is, but etcd's flag is used for both.
 */
import type { WitnessActivity } from "./consult-witness.ts";

/**
 * Returns whether `--force-new-cluster` at a new address is a drill, because the original cluster may be serving. It is not if the
 * member's newest data meets a running holder of the witness: that is how a pair looks after its link was cut.
 */
export function looksLikeDrill({ mayBeServing, isCopy, holderId }: WitnessActivity): boolean {
  return mayBeServing && (isCopy || holderId === undefined);
}
