// Tests reads that wait for a quorum's heartbeat responses.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageType, newMessage } from "./message.ts";
import { maxUnconfirmedReads, ReadOnlyQueue } from "./read-only.ts";

const read = (index: number) => ({ request: newMessage(MessageType.readIndex, 1n), index });

test("a heartbeat response confirms the reads that were queued before its heartbeat, and each read is confirmed only once", () => {
  const queue = new ReadOnlyQueue();
  queue.add(read(5));
  queue.add(read(6));
  const context = queue.heartbeatContext();
  queue.add(read(7));
  queue.acknowledge(2n, context);
  assert.equal(queue.acks.get(2n), 2);
  assert.deepEqual(
    queue.confirm(2).map(({ index }) => index),
    [5, 6],
  );
  assert.deepEqual(queue.confirm(2), []);
  assert.deepEqual(
    queue.confirm(3).map(({ index }) => index),
    [7],
  );
});

test("a heartbeat response with an unknown context is ignored", () => {
  const queue = new ReadOnlyQueue();
  queue.add(read(5));
  queue.acknowledge(2n, Uint8Array.of(1, 2, 3));
  queue.acknowledge(2n, new Uint8Array(8).fill(0xff));
  assert.equal(queue.acks.size, 0);
});

test("the heartbeat context is empty when no read is pending", () => {
  assert.equal(new ReadOnlyQueue().heartbeatContext().length, 0);
});

test("the number of pending reads is bounded", () => {
  const queue = new ReadOnlyQueue();
  for (let i = 0; i < maxUnconfirmedReads; i++) assert.equal(queue.add(read(1)), true);
  assert.equal(queue.add(read(1)), false);
});

test("read numbers continue over many rounds, and a confirmation never covers a later read", () => {
  const queue = new ReadOnlyQueue();
  queue.add(read(1));
  for (let number = 1; number < 300; number++) {
    const context = queue.heartbeatContext();
    queue.add(read(number + 1));
    queue.acknowledge(2n, context);
    assert.deepEqual(queue.confirm(queue.acks.get(2n)!), [read(number)]);
  }

  queue.add(read(301));
  assert.deepEqual(queue.confirm(298), []);
});
