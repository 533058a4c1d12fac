// Tests when the content of a received snapshot is kept, and when it is removed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyConfState, MessageType, newMessage, noBytes, type Snapshot } from "@etcd-ts/raft";
import { buckets, type Replacements } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedLog, RecordedMetrics, SeededRandom } from "../../ports/testing/index.ts";
import { writeApplied } from "../../state/mvcc/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { BareHost, drainMicrotasks } from "../testing/index.ts";
import { storageOf } from "../testing/stored-files.ts";
import { SnapshotExchange, type SnapshotExchangeParts } from "./snapshot-exchange.ts";
import { recordSnapshot, SnapshotInbox } from "./snapshot-inbox.ts";
import { encodeContent } from "./store-content.ts";

const key = Uint8Array.of(1);
const snapshotAt = (index: number): Snapshot => ({
  data: noBytes,
  metadata: { index, term: 2, confState: emptyConfState() },
});
const nameAt = (index: number) => `0000000000000002-${index.toString(16).padStart(16, "0")}`;

async function* content(): AsyncGenerator<Uint8Array> {
  const source = new MemoryBackend();
  source.put(buckets.lease, key, key);
  await source.commit();
  yield* encodeContent(source.view());
}

function fixture(replacements?: Replacements) {
  const disk = new FakeDisk({ random: new SeededRandom(1) });
  disk.place("snap/other", noBytes);
  const log = new RecordedLog();
  const metrics = new RecordedMetrics();
  const inbox = new SnapshotInbox({ disk, log, clock: new FakeClock(), metrics, dir: "snap", replacements });

  const store = { appliedIndex: 0 };
  const exchange = new SnapshotExchange({
    inbox,
    log,
    state: { store },
    step() {},
  } as unknown as SnapshotExchangeParts);
  const receive = (index: number) =>
    exchange.receive({ ...newMessage(MessageType.snap, 1n), snapshot: snapshotAt(index) }, content());
  const kept = async () =>
    (await disk.readdir("snap")).filter((name) => name !== "other").map((name) => Number.parseInt(name.slice(17), 16));
  return { disk, log, metrics, inbox, store, exchange, receive, kept };
}

test("snapshots that the log has overtaken are removed with the first backend commit beyond the newest", async () => {
  const { store, exchange, receive, kept } = fixture();
  const keptAt = async (appliedIndex: number) => {
    store.appliedIndex = appliedIndex;
    exchange.storeCommitted();
    await drainMicrotasks();
    return kept();
  };
  await receive(30);
  await receive(20);

  assert.deepEqual([await keptAt(29), await keptAt(30)], [[20, 30], []]);
});

test("a failure to remove an overtaken snapshot is logged, and not repeated with every commit", async (t) => {
  const { log, inbox, store, exchange, receive } = fixture();
  await receive(20);
  t.mock.method(inbox, "forgetUpTo", () => Promise.reject("EIO"));
  store.appliedIndex = 20;
  exchange.storeCommitted();
  exchange.storeCommitted();
  await drainMicrotasks();

  assert.deepEqual(log.take(), [["warn: failed to remove the content of a snapshot", { error: "EIO" }]]);
});

test("a snapshot message without a snapshot is refused", async () => {
  await assert.rejects(fixture().exchange.receive(newMessage(MessageType.snap, 1n), content()), /without a snapshot/);
});

test("installing a snapshot removes it and the older ones, but keeps a newer one", async () => {
  const { log, metrics, inbox, receive, kept } = fixture();
  for (const index of [10, 20, 30]) await receive(index);
  const backend = new MemoryBackend();
  await inbox.install(snapshotAt(20), backend);

  assert.deepEqual([await kept(), backend.get(buckets.lease, key)], [[30], key]);
  assert.deepEqual(log.take(), [["info: applied snapshot", { "snapshot-index": 20, "snapshot-term": 2 }]]);
  assert.equal(metrics.value("etcd_snap_db_save_total_duration_seconds"), 3);
});

test("a start completes an installation only if the store is behind the log's snapshot, and removes all content", async () => {
  for (const [storeIndex, logIndex, isInstalled] of [
    [19, 20, true],
    [20, 20, false],
    [19, 21, false],
  ] as const) {
    const { disk, log, inbox, receive } = fixture();
    await receive(20);
    const backend = new MemoryBackend();
    writeApplied(backend, { index: storeIndex, term: 2 });
    await backend.commit();
    await inbox.complete(snapshotAt(logIndex), backend);

    assert.deepEqual(
      [backend.get(buckets.lease, key) !== undefined, await disk.readdir("snap")],
      [isInstalled, ["other"]],
    );
    assert.deepEqual(
      log.take(/completing the installation/).map(([, fields]) => fields),
      isInstalled ? [{ "snapshot-index": 20 }] : [],
    );
  }
});

test("a backend that builds replacement stores gets the content instead of a file", async () => {
  const names = new Set(["other"]);
  const installed: string[] = [];
  const { inbox, receive, kept } = fixture({
    names: async () => [...names],
    write: async (name) => void names.add(name),
    install: async (name) => void installed.push(name),
    remove: async (name) => void names.delete(name),
  });
  for (const index of [10, 20, 30]) await receive(index);
  assert.deepEqual(await kept(), []);

  await inbox.install(snapshotAt(20), new MemoryBackend());
  assert.deepEqual([...names], ["other", nameAt(30)]);
  await inbox.complete(snapshotAt(30), new MemoryBackend());
  assert.deepEqual([installed, names.size], [[nameAt(20), nameAt(30)], 0]);
});

test("a received snapshot needs room for a copy, unless the backend builds a replacement store from it", async (t) => {
  const replacements: Replacements = {
    names: async () => [],
    write: async (_name, pairs) => {
      for await (const _ of pairs);
    },
    install: async () => {},
    remove: async () => {},
  };

  for (const place of [replacements, undefined]) {
    const { disk, receive } = fixture(place);
    t.mock.method(disk, "freeBytes", async () => 32 * 2 ** 20);
    await (place === undefined ? assert.rejects(receive(1), { code: "ENOSPC" }) : receive(1));
  }
});

test("receiving and installing a snapshot closes every file", async () => {
  const { disk, inbox, receive } = fixture();
  await receive(1);
  await inbox.install(snapshotAt(1), new MemoryBackend());
  assert.deepEqual(disk.trace().match(/^(create|open|close)/gm), ["create", "close", "open", "close"]);
});

test("a snapshot's content is durable under its final name, and a failed transfer leaves no file", async () => {
  const { disk, inbox, receive } = fixture();
  async function* broken() {
    yield* [];
    throw new Error("connection reset");
  }

  await receive(1);
  await assert.rejects(inbox.receive(snapshotAt(2), broken()), /connection reset/);

  const path = (index: number) => `snap/${nameAt(index)}.store`;
  assert.deepEqual(disk.trace().match(/^(sync|syncdir|close|rename|remove) .*/gm), [
    `sync ${path(1)}.0.tmp`,
    `close ${path(1)}.0.tmp`,
    `rename ${path(1)}.0.tmp ${path(1)}`,
    "syncdir snap",
    `close ${path(2)}.1.tmp`,
    `remove ${path(2)}.1.tmp`,
  ]);
});

test("only files that are named exactly like a received snapshot are forgotten", async () => {
  const { disk, inbox } = fixture();
  const others = [`${nameAt(1)}.other`, `${nameAt(1)}0.store`, `0${nameAt(1)}.store`].sort();
  for (const name of [...others, `${nameAt(1)}.store`]) disk.place(`snap/${name}`, noBytes);

  await inbox.forgetUpTo(100);

  assert.deepEqual(await disk.readdir("snap"), [...others, "other"]);
  assert.equal(disk.trace(), `remove snap/${nameAt(1)}.store\n`);
});

test("the duration of a receipt, and that of its part after the last byte, are recorded in seconds", async (t) => {
  const clock = new FakeClock();
  const metrics = new RecordedMetrics();
  const observed: unknown[] = [];
  t.mock.method(metrics, "histogram", ({ name }: { name: string }) => ({
    observe: (seconds: number) => observed.push([name, seconds]),
  }));
  const { disk, log } = fixture();
  t.mock.method(disk, "syncDirectory", async () => clock.advance(500));
  async function* slow() {
    yield* content();
    clock.advance(2_000);
  }
  clock.advance(7_000);

  await new SnapshotInbox({ disk, log, clock, metrics, dir: "snap" }).receive(snapshotAt(1), slow());

  assert.deepEqual(observed, [
    ["etcd_snap_db_fsync_duration_seconds", 0.5],
    ["etcd_snap_db_save_total_duration_seconds", 2.5],
  ]);
});

test("each transfer of a database has a temporary file of its own", async () => {
  const { disk, inbox } = fixture();

  for (let attempt = 0; attempt < 2; attempt++) {
    await assert.rejects(inbox.receive(snapshotAt(1), content(), { isDatabase: true }));
  }

  assert.deepEqual(disk.trace().match(/(?<=^create .*store).*db$/gm), [".0.tmp.db", ".1.tmp.db"]);
});

test("a recorded snapshot and the commit index that covers it survive a power loss", async () => {
  const host = new BareHost();
  const { wal, snapshots: files } = await storageOf(host);

  await recordSnapshot({ wal, files }, snapshotAt(7), { term: 2, vote: 0n, commit: 7 });

  host.disk = host.disk.cutPower({ survival: "none" });
  assert.equal((await storageOf(host)).snapshot?.metadata.index, 7);
});
