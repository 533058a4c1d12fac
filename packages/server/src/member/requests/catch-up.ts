/** A promise wrapper around the linearizable read barrier, for callers that then read the state directly. */
import type { ReadDone } from "./read-queue.ts";

/**
 * Resolves once the state reflects every write acknowledged before this call. Resolves with the error if the read index
 * fails.
 */
export function catchUp(member: { linearizableRead(done: ReadDone): void }): Promise<Error | undefined> {
  return new Promise((resolve) => member.linearizableRead(resolve));
}
