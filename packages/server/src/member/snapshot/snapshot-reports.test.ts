// Tests the throttle of state readers, the room that a snapshot needs, and what a member logs and keeps when it takes
// or installs one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyConfState, noBytes } from "@etcd-ts/raft";
import { FakeClock, RecordedLog, type RecordedMetrics } from "../../ports/testing/index.ts";
import { BareCluster, BareHost, drainMicrotasks, put, trackedPut } from "../testing/index.ts";
import { emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { requireRoom } from "./require-room.ts";
import { SnapshotExchange, type SnapshotExchangeParts } from "./snapshot-exchange.ts";
import { Snapshotter, type SnapshotterParts } from "./snapshotter.ts";
import { throttled } from "./state-reader.ts";

const mebibyte = 2 ** 20;

test("a throttled reader pauses for as long as it has worked, once that is three milliseconds, and skips empty pieces", async () => {
  const clock = new FakeClock();
  clock.advance(100);
  const events: unknown[] = [];
  function* pieces() {
    for (const piece of [undefined, noBytes, Uint8Array.of(1), Uint8Array.of(2)]) {
      clock.advance(1);
      yield piece;
    }
  }
  const throttle = {
    clock,
    afterPause: () => events.push(`resumed at ${clock.nowMs()}`),
    onWorked: (ms: number) => events.push(ms),
  };

  const reading = (async () => {
    for await (const piece of throttled(pieces(), throttle)) events.push(`piece ${piece}`);
  })();
  await drainMicrotasks();
  assert.equal(clock.nextTimerMs(), 106);
  clock.advance(3);
  await reading;
  assert.deepEqual(events, [1, 1, 1, "piece 1", "resumed at 106", 1, "piece 2", 0]);
});

test("a snapshot needs a reserve, and a quarter more than its size if it is copied, which is checked every 4 MiB", async () => {
  const receive = async (freeBytes: number, isCopied: boolean) => {
    let checks = 0;
    async function* content() {
      for (let i = 0; i < 4; i++) yield new Uint8Array(2 * mebibyte);
    }
    const disk = { freeBytes: async () => (++checks > 0 ? freeBytes : 0) };
    for await (const _ of requireRoom(content(), { disk, dir: "snap", isCopied }));
    return checks;
  };

  assert.deepEqual([await receive(42 * mebibyte, true), await receive(32 * mebibyte, false)], [3, 3]);
  await assert.rejects(receive(42 * mebibyte - 1, true), {
    code: "ENOSPC",
    message: /snap has 44040191 bytes free, .* at least 44040192/,
  });
});

test("a member logs each snapshot that it takes and each compaction of its log, and counts them", async () => {
  const host = new BareHost();
  const log = new RecordedLog();
  host.log = log;
  const member = await host.start({ snapshotCount: 5, snapshotCatchupEntries: 2 });
  while (member.appliedIndex < 5) await put(host, member, "a");
  await host.pass(10);

  assert.deepEqual(log.take(/saved snapshot|compacted Raft/), [
    ["info: saved snapshot", { "snapshot-index": 5 }],
    ["info: compacted Raft logs", { "compact-index": 3 }],
  ]);
  assert.equal((member.ports.metrics as RecordedMetrics).value("etcd_debugging_snap_save_total_duration_seconds"), 1);
});

test("a member that installs a snapshot passes on the witnesses that it knew, unless it was no member yet", async (t) => {
  for (const wasMember of [true, false]) {
    const cluster = await BareCluster.start(3, { snapshotCount: 3, snapshotCatchupEntries: 0 });
    const lagging = cluster.hosts.find((host) => host !== cluster.leader)!;
    const leader = cluster.leader!.member!;
    await cluster.kill(lagging);
    for (let i = 0; i < 9; i++) await cluster.pass(trackedPut(leader) && 20);

    const { membership, store } = await cluster.run(lagging);
    const keep = t.mock.method(membership, "keepOldWitnesses");
    if (!wasMember) t.mock.method(membership, "member", () => undefined);
    await cluster.until(() => store.currentRevision === leader.store.currentRevision);
    assert.equal(keep.mock.callCount(), Number(wasMember));
  }
});

test("a snapshot that cannot be prepared is logged and reported as not sent", async () => {
  const log = new RecordedLog();
  const notSent: bigint[] = [];
  const parts = {
    log,
    network: { takesPairs: () => Promise.reject("down") },
    confState: emptyConfState,
    onSending: () => {},
    onNotSent: (id: bigint) => notSent.push(id),
  };
  const exchange = new SnapshotExchange(parts as unknown as SnapshotExchangeParts);
  exchange.send({ to: 2n } as Parameters<SnapshotExchange["send"]>[0]);
  assert.deepEqual([exchange.isSendingTo(2n), exchange.isSendingTo(3n)], [true, false]);

  await drainMicrotasks();
  assert.deepEqual([exchange.isSendingTo(2n), notSent], [false, [2n]]);
  assert.deepEqual(log.take(), [
    ["warn: failed to prepare a snapshot to send", { "remote-peer-id": "2", error: "down" }],
  ]);
  assert.throws(() => exchange.sent(2n), /reported sent twice/);
});

test("a snapshot has the members of the store, or those of the log if an older store does not record any", async () => {
  const votersWith = async (confState: object | undefined) => {
    const raftLog = raftLogOf([emptyEntry]);
    const done = async () => {};
    const reading = { index: 11, confState, workedMs: 0, tree() {}, close() {} };
    const parts = {
      raftLog,
      wal: { saveSnapshot: done, release: done },
      files: { saveStream: done },
      reader: { open: async () => reading },
      clock: new FakeClock(),
      durationSeconds: { observe() {} },
      log: new RecordedLog(),
      storeIndex: () => 11,
      isStoreFull: () => false,
      onFatal: assert.fail,
    };
    const options = { snapshotCount: 1, snapshotCatchupEntries: 5, maxSnapshots: 0 };
    const snapshotter = new Snapshotter(parts as unknown as SnapshotterParts, options);

    snapshotter.applied(11, () => ({ ...emptyConfState(), voters: [7n] }));
    await snapshotter.idle();
    return raftLog.initialState().confState.voters;
  };

  assert.deepEqual([await votersWith({ voters: [8n] }), await votersWith(undefined)], [[8n], [7n]]);
});
