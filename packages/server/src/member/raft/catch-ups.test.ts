import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { CatchUps } from "./catch-ups.ts";

/** Returns a peer that is still far behind after a snapshot transfer that took `transferMs`. */
function afterTransfer(transferMs: number) {
  const clock = new FakeClock();
  clock.advance(1_000_000);
  const peer = { isReceiving: true, isFarBehind: true };
  const catchUps = new CatchUps({ clock, isSendingTo: () => peer.isReceiving, isFarBehind: () => peer.isFarBehind });
  const needsLogAfter = (ms: number) => {
    clock.advance(ms);
    catchUps.tick();
    return catchUps.needsLog;
  };
  catchUps.began(2n);
  assert.ok(needsLogAfter(transferMs));
  peer.isReceiving = false;
  return { peer, needsLogAfter };
}

test("the leader keeps its Raft log after sending a snapshot, until the receiving peer has caught up", () => {
  const { peer, needsLogAfter } = afterTransfer(1000);
  assert.ok(needsLogAfter(20_000));
  peer.isFarBehind = false;
  assert.ok(!needsLogAfter(100));
});

test("for a peer that does not catch up, the log is kept for 30 s or the duration of its snapshot transfer, whichever is longer", () => {
  for (const [transferMs, graceMs] of [
    [1000, 30_000],
    [200_000, 200_000],
  ] as const) {
    const { needsLogAfter } = afterTransfer(transferMs);
    assert.ok(needsLogAfter(graceMs));
    assert.ok(!needsLogAfter(1));
  }
});
