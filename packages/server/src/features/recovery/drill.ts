/**
 * Keeps a recovery drill on a copy away from the original cluster's witness, which a real recovery must fence.
 * `etcdutl recover-quorum` has `--drill` to say which it is, but etcd's `--force-new-cluster` is used for both.
 */
import type { Clock, Disk } from "../../ports/index.ts";
import { readToken, signOfLifeMs, tokenPathIn, type WitnessPlace } from "../witness/index.ts";
import type { WitnessActivity } from "./consult-witness.ts";

/**
 * Returns whether `--force-new-cluster` at a new address is a drill, because the original cluster may be serving. It is not if the
 * member's newest data meets a running holder of the witness: that is how a pair looks after its link was cut.
 */
export function looksLikeDrill({ mayBeServing, isCopy, holderId }: WitnessActivity): boolean {
  return mayBeServing && (isCopy || holderId === undefined);
}

/** Finds out from its token whether a survivor's original is running, if the witness was unreachable during the recovery. */
export class OriginalWatch {
  /** The first token that was read, and the time from which an unchanged token shows that the original is stopped. */
  #first: { readonly token: string; readonly stoppedAtMs: number } | undefined;

  /** Reads the token of the member of `place` again. Rejects if the store fails. */
  async poll(place: WitnessPlace, clock: Clock): Promise<"running" | "stopped" | "unknown"> {
    const startedMs = clock.nowMs();
    const token = await readToken(place);
    this.#first ??= { token, stoppedAtMs: clock.nowMs() + signOfLifeMs };

    if (token !== this.#first.token) return "running";
    return startedMs >= this.#first.stoppedAtMs ? "stopped" : "unknown";
  }
}

/** Durably removes the token that ties a copy to its original's witness. */
export async function detachFromWitness(disk: Disk, memberDir: string): Promise<void> {
  await disk.remove(tokenPathIn(memberDir));
  await disk.syncDirectory(memberDir);
}
