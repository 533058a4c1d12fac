import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import type { LocalState } from "../local-state.ts";
import { MemberEvents } from "../member-events.ts";
import { createCounters } from "../member-metrics.ts";
import { CurrentLeader } from "./current-leader.ts";

function fixture() {
  const clock = new FakeClock({ wallMs: 1000 });
  const log = new RecordedLog();
  const metrics = new RecordedMetrics();
  const events = new MemberEvents();
  const emitted: string[] = [];
  for (const name of ["leaderElected", "leaderChanged", "termChanged"] as const)
    events[name].subscribe(() => emitted.push(name));

  const local = { memberId: 1n, counters: createCounters(metrics), events, ports: { clock, log } };
  return { leader: new CurrentLeader(local as unknown as LocalState, 4), clock, log, metrics, emitted };
}

test("each change of leader is logged in the words of etcd's Raft library, and each new leader is counted", () => {
  const { leader, log, metrics } = fixture();
  for (const id of [2n, 2n, 3n, 0n]) leader.update({ leader: id, role: "follower" });

  assert.deepEqual(log.takeTexts(), [
    "info: raft.node: 1 elected leader 2 at term 4",
    "info: raft.node: 1 changed leader from 2 to 3 at term 4",
    "info: raft.node: 1 lost leader 3 at term 4",
  ]);
  assert.equal(metrics.value("etcd_server_leader_changes_seen_total"), 2);
});

test("a new role is a change but no election, and an unchanged term is no event", () => {
  const { leader, emitted } = fixture();
  leader.update({ leader: 0n, role: "candidate" });
  assert.equal(leader.isSelf, false);
  leader.updateTerm(4);
  leader.updateTerm(5);
  leader.update({ leader: 1n, role: "leader" });

  assert.deepEqual(emitted, ["leaderChanged", "termChanged", "leaderElected", "leaderChanged"]);
  assert.deepEqual([leader.id, leader.isSelf, leader.term], [1n, true, 5]);
});

test("the time since which the leader is known is that of its first report", () => {
  const { leader, clock } = fixture();
  assert.equal(leader.sinceMs, undefined);

  leader.update({ leader: 2n, role: "follower" });
  clock.advance(500);
  leader.update({ leader: 2n, role: "follower" });
  assert.equal(leader.sinceMs, 1000);
});

test("a term that decreases, or a leader that follows another, is a bug", () => {
  const { leader } = fixture();
  assert.throws(() => leader.updateTerm(3), /a term never decreases/);
  assert.throws(() => leader.update({ leader: 2n, role: "leader" }), /a leader follows no other member/);
});
