import assert from "node:assert/strict";
import { test } from "node:test";
import { checkBootstrapData } from "./bootstrap-check.ts";

/**
 * Runs checkBootstrapData() for a member that catches up to revision `applied`.
 * `theirs` has the revision of each peer, or undefined for a peer that does not respond.
 */
function check(applied: number, theirs: readonly (number | undefined)[]): Promise<void> {
  const store = { currentRevision: 1 };
  const others = theirs.map((currentRevision, at) => ({
    id: BigInt(at + 10),
    urls: [],
    found: currentRevision === undefined ? undefined : { hash: 0, compactRevision: 0, currentRevision },
    failure: currentRevision === undefined ? ("unreachable" as const) : undefined,
  }));
  const catchUp = async () => {
    store.currentRevision = applied;
  };
  return checkBootstrapData({ store, peers: { at: async () => others }, catchUp });
}

test("a bootstrapping member passes checkBootstrapData() if it reaches the revision of every peer that responds", async () => {
  await check(7, [7, 5, undefined]);
  await check(1, [1]);
});

test("a bootstrapping member that cannot reach a peer's revision fails with the advice to restore it", async () => {
  await assert.rejects(
    check(2, [2, 9]),
    /^Error: member b is at revision 9, .* only reaches revision 2: .* restore this member/,
  );
});
