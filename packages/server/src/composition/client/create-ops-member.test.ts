// A unit test: the adapter that this file imports only reads this process's own statistics.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Role } from "@etcd-ts/raft";
import { processVars } from "../../adapters/index.ts";
import { createOpsMember } from "../../api/ops/index.ts";
import type { Member } from "../../member/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";

function viewOf(member: Partial<Record<keyof Member, unknown>>) {
  return createOpsMember(member as unknown as Member, { vars: processVars, setLogLevel: () => {} });
}

test("a serializable health read accesses the store, and reports a read failure", async () => {
  const store = {
    keyAt: () => undefined,
    range: () => {
      throw new Error("the disk has gone");
    },
  };
  assert.equal(await viewOf({ store, failure: undefined }).read({ serializable: true }), "the disk has gone");
  const works = viewOf({ store: { ...store, range: () => ({}) }, failure: undefined });
  assert.equal(await works.read({ serializable: true }), undefined);
});

test("hasLeader() waits up to 250 ms for a new leader before it returns false", async () => {
  const clock = new FakeClock();
  const member = { ports: { clock }, leaderId: 0n };
  const lasting = viewOf(member).hasLeader();
  clock.advance(250);
  assert.equal(await lasting, false);
  const passing = viewOf(member).hasLeader();
  member.leaderId = 2n;
  clock.advance(250);
  assert.equal(await passing, true);
});

test("/debug/vars has cmdline, file_descriptor_limit, memstats and raft.status, as in Go etcd", () => {
  const raftStatus = () => ({
    id: 0x1an,
    term: 3,
    vote: 0x1an,
    commit: 9,
    applied: 8,
    leader: 0x1an,
    role: Role.leader,
    transferee: 0n,
  });
  const vars = viewOf({ raftStatus }).debugVars();
  assert.deepEqual(Object.keys(vars).sort(), ["cmdline", "file_descriptor_limit", "memstats", "raft.status"]);
  assert.deepEqual(vars["raft.status"], {
    id: "1a",
    term: 3,
    vote: "1a",
    commit: 9,
    applied: 8,
    lead: "1a",
    raftState: "StateLeader",
    leadtransferee: "0",
  });
  assert.ok((vars["memstats"] as { HeapAlloc: number }).HeapAlloc > 0);
});
