import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { SeededRandom } from "../../../ports/testing/index.ts";
import { Channel } from "./channel.ts";
import { kept } from "./payloads.ts";
import { Ring, type RingRecord } from "./ring.ts";
import { SendWindow } from "./send-window.ts";

const same = (record: RingRecord) => record;
const untyped = { encoder: { encode: same }, decoder: { decode: same } };
const recordOf = (id: number, payload: Uint8Array = new Uint8Array(0)): RingRecord => ({
  code: 1,
  id,
  payload,
  args: [],
});

/**
 * Returns records with payloads of up to three times `ringBytes`. Each payload byte is derived from its record and
 * offset.
 */
function recordsOf(seed: number, count: number, ringBytes: number): RingRecord[] {
  const random = new SeededRandom(seed);
  return Array.from({ length: count }, (_, id) => {
    const size = Math.floor(3 * ringBytes * (random.below(1000) / 1000) ** 6);
    const payload = Uint8Array.from({ length: size }, (_byte, at) => id + 7 * at);
    return { code: 1 + (id % 60), id, payload, args: [-1, size, 2 ** 31 - 1] };
  });
}

function pairOf(ringBytes: number) {
  const incoming = Ring.allocate(ringBytes);
  const outgoing = Ring.allocate(ringBytes);
  const received: RingRecord[] = [];
  const notifications = { count: 0 };
  const notify = () => {
    notifications.count++;
    setImmediate(() => far.poll());
  };
  const near: Channel<RingRecord, RingRecord> = new Channel(
    { incoming, outgoing },
    { ...untyped, onRecord() {}, notify },
  );
  const onRecord = (record: RingRecord) => void received.push({ ...record, payload: kept(record.payload) });
  const far = new Channel(
    { incoming: outgoing, outgoing: incoming },
    { ...untyped, onRecord, notify: () => setImmediate(() => near.poll()) },
  );
  return { near, received, notifications };
}

test("records arrive whole and in order, even if they are larger than the ring", async () => {
  for (const seed of [1, 2, 3]) {
    const { near, received } = pairOf(256 << seed);
    const records = recordsOf(seed, 400, 256 << seed);
    for (const record of records) {
      near.send(record);
      if (record.id % 13 === 0) await nextTurn();
    }
    while (received.length < records.length) await nextTurn();
    assert.deepEqual(received, records);
  }
});

test("the caller of sendLent() may overwrite the payload while the record is still queued", async () => {
  const { near, received } = pairOf(256);
  const payload = new Uint8Array(1000);
  for (const value of [1, 2, 3]) near.sendLent(recordOf(value, payload.fill(value)));
  while (received.length < 3) await nextTurn();
  assert.ok(received.every(({ id, payload }) => payload.length === 1000 && payload.every((byte) => byte === id)));
});

test("a small view of a large buffer is copied if it must wait for room in the ring, so that it does not retain that buffer", async () => {
  const { near, received } = pairOf(256);
  const large = new Uint8Array(65_536).fill(7);
  near.send(recordOf(0, new Uint8Array(1000)));
  near.send(recordOf(1, large.subarray(0, 10)));

  // Overwrite the buffer: the payload keeps its bytes only if it was copied.
  large.fill(0);
  while (received.length < 2) await nextTurn();
  assert.deepEqual(received[1]?.payload, new Uint8Array(10).fill(7));
});

test("all records sent by one callback share one notification", async () => {
  const { near, received, notifications } = pairOf(65_536);
  for (let id = 0; id < 100; id++) near.send(recordOf(id));
  while (received.length < 100) await nextTurn();
  assert.equal(notifications.count, 1);
});

test("a send window closes when it is exhausted, and reopens when its confirmations arrive", async () => {
  const { near, received } = pairOf(65_536);
  const window = new SendWindow(near, { confirm: recordOf(9), sizeBytes: 100 });
  assert.deepEqual(
    [40, 40, 40].map((bytes) => window.spend(bytes)),
    [true, true, false],
  );
  while (received.length < 2) await nextTurn();
  assert.deepEqual(
    received.map(({ id }) => id),
    [9, 9],
  );
  assert.equal(window.onConfirmed(), true);
  assert.equal(window.spend(70), false);
  assert.deepEqual([window.onConfirmed(), window.onConfirmed()], [true, true]);
});

test("no record and no notification is lost between two real threads", async (context) => {
  const echo = `
    const { parentPort, workerData } = require("node:worker_threads");
    import(workerData.module).then(({ Channel }) => {
      const onRecord = (record) => channel.sendLent(record);
      const codecs = { encoder: { encode: (record) => record }, decoder: { decode: (record) => record } };
      const channel = new Channel(workerData.memory, { ...codecs, onRecord, notify: () => parentPort.postMessage(0) });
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
  const received: RingRecord[] = [];
  const onRecord = (record: RingRecord) => void received.push({ ...record, payload: kept(record.payload) });
  const channel = new Channel({ incoming, outgoing }, { ...untyped, onRecord, notify: () => worker.postMessage(0) });
  worker.on("message", () => channel.poll());
  await once(worker, "online");
  const records = recordsOf(4, 1500, 1024);
  for (const record of records) {
    channel.send(record);
    // Wait for the echo after every fifth record, because a later record would mask a lost notification.
    while (record.id % 5 === 4 && received.length <= record.id) await nextTurn();
  }
  assert.deepEqual(received, records);
});
