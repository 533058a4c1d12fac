import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, Request } from "@etcd-ts/proto";
import { buckets } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { drainMicrotasks } from "../testing/index.ts";
import { StateReader, type StateReaderParts } from "./state-reader.ts";

test("view() includes the writes staged before it but no later ones, and records its lifetime as the snapshot duration", async () => {
  const backend = new MemoryBackend();
  const clock = new FakeClock();
  clock.advance(7000);
  const seconds: number[] = [];
  const commitScheduler = { commit: () => backend.commit() };
  const snapshotSeconds = { observe: (value: number) => void seconds.push(value) };
  const v2 = {} as StateReaderParts["v2"];
  const reader = new StateReader({ backend, commitScheduler, v2, clock, snapshotSeconds });
  const key = Uint8Array.of(1);
  const later = Uint8Array.of(2);
  backend.put(buckets.key, key, key);
  const view = await reader.view();
  backend.put(buckets.key, later, later);
  await backend.commit();
  assert.deepEqual([view.get(buckets.key, key), view.get(buckets.key, later)], [key, undefined]);
  clock.advance(1500);
  assert.deepEqual(seconds, []);
  view.close();
  assert.deepEqual(seconds, [1.5]);
});

test("a download of the v2 keys has the staged writes, and frees its view and its turn, as a reading of the state does", async (t) => {
  const backend = new MemoryBackend();
  const v2 = V2Store.open({ backend });
  v2.apply(Request.create({ method: "PUT", path: "/1/key", val: "staged" }));
  v2.stage();
  const open = backend.view.bind(backend);
  const close = t.mock.fn();
  t.mock.method(backend, "view", () => ({ ...open(), close }));
  const snapshotSeconds = { observe() {} };
  const reader = new StateReader({ backend, commitScheduler: backend, v2, clock: new FakeClock(), snapshotSeconds });

  // Only eight downloads may run at once.
  for (let download = 0; download < 9; download++) {
    let text = "";
    for await (const piece of reader.keys()) text += new TextDecoder().decode(piece);
    assert.match(text, /"staged"/);
  }
  (await reader.open()).close();
  assert.equal(close.mock.callCount(), 10);
});

function readerOf(clock = new FakeClock()) {
  const backend = new MemoryBackend();
  const v2 = V2Store.open({ backend });
  v2.apply(Request.create({ method: "PUT", path: "/1/key" }));
  return new StateReader({ backend, commitScheduler: backend, v2, clock, snapshotSeconds: { observe() {} } });
}

test("a reading of the v2 tree has the member's statistics, and adds up the time that it has worked", async (t) => {
  const clock = new FakeClock();
  let nowMs = 0;
  t.mock.method(clock, "nowMs", () => (nowMs += 2 ** -10));
  const reading = await readerOf(clock).open();

  let text = "";
  for await (const piece of reading.tree(() => {})) text += new TextDecoder().decode(piece);

  assert.match(text, /"setsSuccess":1/);
  assert.equal(reading.workedMs, nowMs / 2);
});

test("a download of the v2 keys is refused while 8 are running and 256 are waiting", async () => {
  const reader = readerOf();
  const refusals: unknown[] = [];

  for (let count = 0; count < 8 + 256 + 1; count++) {
    const download = reader.keys();
    download.next().catch((error) => refusals.push(error));
  }
  await drainMicrotasks();

  assert.deepEqual(refusals, [etcdError("requestTooManyRequests")]);
});
