import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { FakeClock } from "../ports/testing/index.ts";
import { PeerStats } from "./peer-stats.ts";

const self = 1n;
const other = 2n;

/** Returns an append of `count` entries of 100 bytes after `index`. */
function append(from: bigint, to: bigint, { index = 0, count = 1 } = {}): Message {
  const entries = Array.from({ length: count }, (_, i) => ({
    term: 1,
    index: index + 1 + i,
    type: 0 as const,
    data: new Uint8Array(100),
  }));
  return { ...newMessage(MessageType.app, to), from, index, entries };
}

function answer(index: number, reject = false): Message {
  return { ...newMessage(MessageType.appResp, self), from: other, index, reject };
}

function fixture() {
  const clock = new FakeClock();
  const stats = new PeerStats(clock);
  stats.follow(other);
  return { clock, stats };
}

test("appends are counted in both directions, and other messages are not", () => {
  const { stats } = fixture();
  stats.sending(append(self, other));
  stats.sending(newMessage(MessageType.heartbeat, other));
  stats.received(append(other, self));
  stats.received(append(other, self));
  const { sendAppendRequestCount, recvAppendRequestCount } = stats.appends;
  assert.deepEqual([sendAppendRequestCount, recvAppendRequestCount], [1, 2]);
});

test("the send rates are computed from recent appends, and drop to 0 a second after the last append", () => {
  const { clock, stats } = fixture();
  for (let i = 0; i <= 1_000; i++) {
    if (i > 0) clock.advance(2);
    stats.sending(append(self, other));
  }
  const { sendPackageRate, sendBandwidthRate } = stats.appends;
  assert.ok(sendPackageRate > 495 && sendPackageRate < 510, String(sendPackageRate));
  assert.ok(Math.abs(sendBandwidthRate / sendPackageRate - 152) < 1);
  clock.advance(1_001);
  assert.deepEqual([stats.appends.sendPackageRate, stats.appends.sendBandwidthRate], [0, 0]);
  assert.equal(stats.appends.sendAppendRequestCount, 1_001);
});

test("an append's latency is the time until the follower acknowledges its last entry", () => {
  const { clock, stats } = fixture();
  stats.sending(append(self, other, { index: 0, count: 2 }));
  clock.advance(10);
  stats.sending(append(self, other, { index: 2, count: 1 }));
  stats.received(answer(1));
  assert.equal(stats.followers[0]!.successCount, 0);
  clock.advance(10);
  stats.received(answer(3));
  stats.received(answer(3));
  const { successCount, latencyMs } = stats.followers[0]!;
  assert.equal(successCount, 2);
  assert.deepEqual(latencyMs, { current: 10, average: 15, standardDeviation: 5, minimum: 10, maximum: 20 });
});

test("a rejected or unsent append records no latency", () => {
  const { stats } = fixture();
  stats.sending(append(self, other));
  stats.failed(append(self, other));
  stats.failed(newMessage(MessageType.heartbeat, other));
  stats.received(answer(1));
  stats.sending(append(self, other));
  stats.received(answer(1, true));
  const { successCount, failCount, latencyMs } = stats.followers[0]!;
  assert.deepEqual([successCount, failCount, latencyMs.minimum], [0, 1, 2 ** 63]);
});

test("at most 1,024 unacknowledged appends are tracked for a follower", () => {
  const { stats } = fixture();
  for (let i = 0; i < 5_000; i++) stats.sending(append(self, other, { index: i }));
  stats.received(answer(5_000));
  assert.equal(stats.followers[0]!.successCount, 1_024);
});

test("after forget(), a member has no follower statistics, even if messages are still exchanged", () => {
  const { stats } = fixture();
  stats.forget(other);
  stats.sending(append(self, other));
  stats.received(answer(1));
  assert.deepEqual(stats.followers, []);
});
