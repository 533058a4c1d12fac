import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageType, newMessage } from "@etcd-ts/raft";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { HeartbeatMonitor } from "./heartbeat-monitor.ts";

function fixture() {
  const clock = new FakeClock();
  const counted = { late: 0 };
  const failures = { inc: () => void counted.late++ };
  const heartbeats = new HeartbeatMonitor({ clock, log: silentLogger, heartbeatMs: 100, failures });
  const send = (to: bigint, type: MessageType = MessageType.heartbeat) => heartbeats.sending(newMessage(type, to));
  return { clock, heartbeats, counted, send };
}

test("a heartbeat is late when more than two intervals passed since the last one to the same member", () => {
  const { clock, counted, send } = fixture();
  send(2n);
  clock.advance(200);
  send(2n);
  send(3n);
  assert.equal(counted.late, 0);
  clock.advance(201);
  send(2n);
  assert.equal(counted.late, 1);
});

test("an append message is never counted as a late heartbeat, and neither is the first heartbeat after reset()", () => {
  const { clock, heartbeats, counted, send } = fixture();
  send(2n);
  clock.advance(1_000);
  send(2n, MessageType.app);
  assert.equal(counted.late, 0);
  heartbeats.reset();
  send(2n);
  assert.equal(counted.late, 0);
});
