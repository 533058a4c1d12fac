import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { SeededRandom } from "../../../ports/testing/index.ts";
import { Channel, kept, SendWindow } from "./channel.ts";
import { Ring, type ThreadRecord } from "./ring.ts";

/** Returns records with payloads of up to three times the ring, whose bytes depend on their position. */
function recordsOf(seed: number, count: number, ringBytes: number): ThreadRecord[] {
  const random = new SeededRandom(seed);
  return Array.from({ length: count }, (_, id) => {
    const size = Math.floor(3 * ringBytes * (random.below(1000) / 1000) ** 6);
    const payload = Uint8Array.from({ length: size }, (_byte, at) => id + 7 * at);
    return { kind: 1 + (id % 60), id, payload, args: [-1, size, 2 ** 31 - 1] };
  });
}

function pairOf(ringBytes: number) {
  const incoming = Ring.allocate(ringBytes);
  const outgoing = Ring.allocate(ringBytes);
  const received: ThreadRecord[] = [];
  const notifications = { count: 0 };
  const notify = () => {
    notifications.count++;
    setImmediate(() => far.poll());
  };
  const near: Channel = new Channel({ incoming, outgoing }, { onRecord() {}, notify });
  const onRecord = (record: ThreadRecord) => void received.push({ ...record, payload: kept(record.payload) });
  const far = new Channel(
    { incoming: outgoing, outgoing: incoming },
    { onRecord, notify: () => setImmediate(() => near.poll()) },
  );
  return { near, received, notifications };
}

test("records of any size arrive whole and in order, however small the ring", async () => {
  for (const seed of [1, 2, 3]) {
    const { near, received } = pairOf(256 << seed);
    const records = recordsOf(seed, 400, 256 << seed);
    for (const { kind, id, payload, args } of records) {
      near.send(kind, id, payload, args);
      if (id % 13 === 0) await nextTurn();
    }
    while (received.length < records.length) await nextTurn();
    assert.deepEqual(received, records);
  }
});

test("a lent payload may be reused while it waits for room", async () => {
  const { near, received } = pairOf(256);
  const payload = new Uint8Array(1000);
  for (const value of [1, 2, 3]) near.sendLent(1, value, payload.fill(value));
  while (received.length < 3) await nextTurn();
  assert.ok(received.every(({ id, payload }) => payload.length === 1000 && payload.every((byte) => byte === id)));
});

test("one notification serves all that a callback sends", async () => {
  const { near, received, notifications } = pairOf(65_536);
  for (let id = 0; id < 100; id++) near.send(1, id);
  while (received.length < 100) await nextTurn();
  assert.equal(notifications.count, 1);
});

test("a window closes when it is used up, and opens with the confirmations that it asked for", async () => {
  const { near, received } = pairOf(65_536);
  const window = new SendWindow(near, { kind: 5, id: 9 }, 100);
  assert.deepEqual(
    [40, 40, 40].map((bytes) => window.spend(bytes)),
    [true, true, false],
  );
  while (received.length < 2) await nextTurn();
  assert.deepEqual(
    received.map(({ kind, id }) => [kind, id]),
    [
      [5, 9],
      [5, 9],
    ],
  );
  assert.equal(window.onConfirmed(), true);
  assert.equal(window.spend(70), false);
  assert.deepEqual([window.onConfirmed(), window.onConfirmed()], [true, true]);
});

test("no record and no notification is lost between two real threads", async (context) => {
  const echo = `
    const { parentPort, workerData } = require("node:worker_threads");
    import(workerData.module).then(({ Channel, kept }) => {
      const onRecord = ({ kind, id, payload, args }) => channel.send(kind, id, kept(payload), args);
      const channel = new Channel(workerData.memory, { onRecord, notify: () => parentPort.postMessage(0) });
      parentPort.on("message", () => channel.poll());
    });`;
  const incoming = Ring.allocate(1024);
  const outgoing = Ring.allocate(1024);
  const workerData = {
    module: new URL("channel.js", import.meta.url).href,
    memory: { incoming: outgoing, outgoing: incoming },
  };
  const worker = new Worker(echo, { eval: true, workerData });
  context.after(() => worker.terminate());
  const received: ThreadRecord[] = [];
  const onRecord = (record: ThreadRecord) => void received.push({ ...record, payload: kept(record.payload) });
  const channel = new Channel({ incoming, outgoing }, { onRecord, notify: () => worker.postMessage(0) });
  worker.on("message", () => channel.poll());
  await once(worker, "online");
  const records = recordsOf(4, 1500, 1024);
  for (const { kind, id, payload, args } of records) {
    channel.send(kind, id, payload, args);
    // A lost notification shows only when nothing follows it.
    while (id % 5 === 4 && received.length <= id) await nextTurn();
  }
  assert.deepEqual(received, records);
});
