import assert from "node:assert/strict";
import { test } from "node:test";
import { type Commit, committed } from "./commit.ts";

const listFault = "MDB_BAD_TXN: Transaction must abort: reserved freelist had a data entry with zero-size, last id 7";

/**
 * Returns a commit promise like lmdb's: it resolves if there is no fault, and otherwise rejects with the fault in
 * `commitError`.
 */
function commitOf(fault: string | undefined): Commit {
  if (fault === undefined) return Promise.resolve(true);
  const commitError = Promise.reject(new Error(fault));
  commitError.catch(() => {});
  return Promise.reject(Object.assign(new Error("Commit failed (see commitError for details)"), { commitError }));
}

/**
 * Runs a commit whose nth attempt fails with `faults[n]`, if set. Returns the number of attempts and the final fault,
 * if any.
 */
async function tried(faults: (string | undefined)[]): Promise<{ writes: number; cause: string | undefined }> {
  let writes = 0;
  try {
    await committed(() => new Set([commitOf(faults[writes++])]));
    return { writes, cause: undefined };
  } catch (error) {
    return { writes, cause: ((error as Error).cause as Error).message };
  }
}

test("a commit that fails because of lmdb's free list bug is retried once", async () => {
  assert.deepEqual(await tried([listFault, undefined]), { writes: 2, cause: undefined });
  assert.deepEqual(await tried([listFault, listFault]), { writes: 2, cause: listFault });
});

test("a commit that succeeds or fails with an I/O error is not retried", async () => {
  assert.deepEqual(await tried(["Input/output error", undefined]), { writes: 1, cause: "Input/output error" });
  assert.deepEqual(await tried([undefined]), { writes: 1, cause: undefined });
});
