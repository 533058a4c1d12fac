import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import type { Extensions } from "../../state/apply/index.ts";
import { ExtensionFence } from "./extension-fence.ts";

const from = (id: bigint): Message => ({ ...newMessage(MessageType.appResp, 1n), from: id });

/**
 * Returns the fence of leader 1. Member 2 has the extension that is in use, member 3 lacks it, and member 4 is unknown.
 */
function fixture() {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const leader = { isSelf: true, term: 5 };
  const sending = new Set<bigint>();
  const sent: Message[] = [];
  const fenceAgainst = (kinds?: string[]) => (kinds?.length ? undefined : { lack: "count", remedy: "stop counting" });
  const releaseOf = (id: bigint) =>
    id === 4n ? undefined : { version: "3.7.1", isOurs: true, extensions: id === 2n ? ["count"] : [] };

  const fence = new ExtensionFence({
    memberId: 1n,
    leader,
    extensions: { fenceAgainst } as unknown as Extensions,
    network: { releaseOf },
    snapshots: { isSendingTo: (id) => sending.has(id), send: (message) => void sent.push(message) },
    clock,
    log,
  });
  return { fence, clock, log, leader, sending, sent };
}

test("messages from members that may lack the extension are dropped, with one warning a minute for a known release", () => {
  const { fence, clock, log } = fixture();
  assert.deepEqual([fence.filter([from(4n), from(2n)]), log.take()], [[from(2n)], []]);

  for (const ms of [0, 59_999, 1]) {
    clock.advance(ms);
    assert.deepEqual(fence.filter([from(3n)]), []);
  }
  const fields = { "remote-peer-id": "3", advice: "run this release on that member, or stop counting" };
  assert.deepEqual(log.take(), Array(2).fill(["warn: ignoring a member whose release cannot count", fields]));
});

test("only the leader sends a snapshot to a paused peer, and not while the peer is fenced", () => {
  const { fence, leader, sent } = fixture();
  fence.paused(3n);
  leader.isSelf = false;
  fence.paused(2n);
  assert.deepEqual(sent, []);

  leader.isSelf = true;
  fence.paused(2n);
  assert.deepEqual(sent, [{ ...newMessage(MessageType.snap, 2n), from: 1n, term: 5 }]);
});

test("a paused peer gets its next snapshot ten seconds after the previous one was last seen in transfer", () => {
  const { fence, clock, sending, sent } = fixture();
  const sentAfter = (ms: number) => {
    clock.advance(ms);
    fence.paused(2n);
    return sent.length;
  };

  assert.equal(sentAfter(0), 1);
  sending.add(2n);
  assert.equal(sentAfter(5000), 1);
  sending.clear();
  assert.deepEqual([sentAfter(9999), sentAfter(1)], [1, 2]);
});
