// Tests when a membership change is proposed again, with a scripted Raft core.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfChangeType, noBytes } from "@etcd-ts/raft";
import type { RaftControl } from "../raft/raft-control.ts";
import { BareHost } from "../testing/index.ts";
import { ChangeProposals } from "./change-proposals.ts";

const removal = { type: ConfChangeType.removeNode, nodeId: 2n, context: noBytes };

/**
 * Returns the proposals of a member whose Raft core drops the first `dropCount` changes, and never commits the others.
 */
async function fixture(dropCount: number) {
  const host = new BareHost();
  const member = await host.start();
  let count = 0;
  const raft: Pick<RaftControl, "proposeConfChange"> = {
    proposeConfChange: () => (++count > dropCount ? "accepted" : "dropped"),
  };

  const countAfter = async (ms: number) => {
    await host.pass(ms);
    return count;
  };
  return { member, proposals: new ChangeProposals(member, raft as RaftControl), countAfter };
}

test("a dropped change is retried once per heartbeat, and an accepted one only after it was lost", async () => {
  const { proposals, countAfter } = await fixture(1);
  void proposals.configure(removal);
  assert.deepEqual([await countAfter(99), await countAfter(1), await countAfter(300)], [1, 2, 2]);

  proposals.proposeLost();
  assert.equal(await countAfter(0), 3);
});

test("a change is not retried once its request has ended, or it is no longer wanted", async () => {
  const { member, proposals, countAfter } = await fixture(9);
  void proposals.configure(removal);
  member.requests.failAll();
  let refusal: Error | undefined;
  const outcome = proposals.configure({ ...removal, check: () => refusal });
  refusal = new Error("no longer wanted");

  assert.equal(await countAfter(300), 2);
  assert.deepEqual(await outcome, refusal);
});

test("a member's removal completes only the requests to remove that member", async () => {
  const { member, proposals, countAfter } = await fixture(0);
  const { memberId } = member;
  const completed: unknown[] = [];
  const own = { ...removal, nodeId: memberId };
  for (const change of [removal, { ...own, type: ConfChangeType.updateNode }, own]) {
    void proposals.configure(change).then((members) => completed.push([change, members]));
  }

  proposals.completeOwnRemoval();
  await countAfter(0);
  assert.deepEqual(completed, [[own, []]]);
});
