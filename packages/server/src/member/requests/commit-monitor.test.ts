import assert from "node:assert/strict";
import { test } from "node:test";
import { RecordedLog } from "../../ports/testing/index.ts";
import type { MemberCore } from "../member-core.ts";
import type { ClusterOperations } from "../replication.ts";
import { CommitMonitor } from "./commit-monitor.ts";

/** Returns a monitor whose election timeout is two ticks, on a member that has a leader and an uncommitted entry. */
function fixture() {
  const log = new RecordedLog();
  const member = { id: 2n, appliedIndex: 0, hasUnapplied: true, applyLag: 0, isWriting: false };
  const local = { options: { electionMs: 200, heartbeatMs: 100 }, ports: { log } };
  const core = { local, requests: member, leader: member, log: { replicatedLog: member } };
  const cluster = { isWritingLog: () => member.isWriting };
  const monitor = new CommitMonitor(core as unknown as MemberCore, cluster as ClusterOperations);

  const stallAfter = (ticks: number) => {
    for (let i = 0; i < ticks; i++) monitor.tick();
    return monitor.stall;
  };
  return { log, cluster, member, stallAfter };
}

test("an entry that waits for three election timeouts is a stall, which is logged once and ends with the next entry", () => {
  const { log, member, stallAfter } = fixture();
  const reason = "writes do not commit: no quorum stores them; check the disks of the other members";
  assert.deepEqual([stallAfter(5), stallAfter(1), stallAfter(9)], [undefined, reason, reason]);
  assert.deepEqual(log.take(), [["warn: commits have stalled", { reason }]]);

  member.appliedIndex++;
  assert.deepEqual([stallAfter(0), stallAfter(6), stallAfter(1)], [undefined, undefined, reason]);
});

test("a stall during a WAL write blames this member's disk", () => {
  const { member, stallAfter } = fixture();
  Object.assign(member, { hasUnapplied: false, isWriting: true });
  assert.match(stallAfter(6) ?? "", /a WAL write of this member hangs/);
});

test("there is no stall without waiting entries, without a leader, or while committed entries wait to be applied", () => {
  for (const state of [{ hasUnapplied: false }, { id: 0n }, { applyLag: 1 }]) {
    const { member, stallAfter } = fixture();
    Object.assign(member, state);
    assert.equal(stallAfter(20), undefined);
  }
});

test("a member whose log has no WAL blames the other members", () => {
  const { cluster, member, stallAfter } = fixture();
  Object.assign(cluster, { isWritingLog: undefined });
  member.hasUnapplied = false;
  assert.equal(stallAfter(6), undefined);

  member.hasUnapplied = true;
  assert.match(stallAfter(6) ?? "", /no quorum stores them/);
});
