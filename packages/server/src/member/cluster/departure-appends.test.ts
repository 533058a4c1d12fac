// Tests the appends that a departing member gets. departures.test.ts tests whole members.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type BasicStatus, type Message, Role } from "@etcd-ts/raft";
import { FakeClock } from "../../ports/testing/index.ts";
import { MemberEvents } from "../member-events.ts";
import { emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { Departures } from "./departures.ts";

/** Returns the departures of leader 1, whose log has the entries 11 to 13. Only member 2 is connected. */
function fixture(changes: Partial<BasicStatus> = {}) {
  const clock = new FakeClock();
  const events = new MemberEvents();
  const status = { id: 1n, role: Role.leader, term: 1, commit: 11, ...changes };
  const calls: string[] = [];
  const network = {
    send: ({ index, entries, commit }: Message) => void calls.push(`${index} + ${entries.length}, commit ${commit}`),
    activeSinceMs: (id: bigint) => (id === 2n ? 0 : undefined),
    removePeer: (id: bigint) => void calls.push(`disconnect ${id}`),
  };

  const raftLog = raftLogOf([emptyEntry, emptyEntry, emptyEntry]);
  const raft = { basicStatus: () => status as BasicStatus };
  return { departures: new Departures({ clock, network, raftLog, raft }, events), clock, events, status, calls };
}

test("a departing member gets the commit index of its removal, and then each committed entry of the log once", () => {
  const { departures, events, status, calls } = fixture();
  departures.removed(2n);
  events.ticked.emit();
  events.ticked.emit();
  for (const commit of [12, 20]) {
    status.commit = commit;
    events.entriesApplied.emit([]);
  }

  assert.deepEqual(calls, ["11 + 0, commit 11", "11 + 1, commit 12", "12 + 1, commit 13"]);
});

test("a removed member is disconnected at once by a follower, or if it is not connected", () => {
  const follower = fixture({ role: Role.follower });
  follower.departures.removed(2n);
  const leader = fixture();
  leader.departures.removed(3n);

  assert.deepEqual([follower.calls, leader.calls], [["disconnect 2"], ["disconnect 3"]]);
});

test("a departing member gets nothing after a change of role or term, or if its entries were compacted", () => {
  for (const [before, after] of [
    [{}, { role: Role.follower }],
    [{}, { term: 2 }],
    [{ commit: 9 }, { commit: 12 }],
  ] as const) {
    const { departures, events, status, calls } = fixture(before);
    departures.removed(2n);
    Object.assign(status, after);
    events.ticked.emit();
    assert.deepEqual(calls, []);
  }
});

test("a shutdown ends the departures and leaves no timer", () => {
  const { departures, clock } = fixture();
  departures.removed(2n);
  departures.stop();
  assert.deepEqual([departures.has(2n), clock.pendingTimers], [false, 0]);
});

test("a departing member gets no append that would follow a compacted entry", () => {
  const { departures, events, calls } = fixture({ commit: 9 });
  departures.removed(2n);

  events.ticked.emit();

  assert.deepEqual([calls, departures.has(2n), departures.has(3n)], [[], true, false]);
});
