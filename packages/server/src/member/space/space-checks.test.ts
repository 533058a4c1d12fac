// Tests the checks that a member makes every second, with a backend and a disk of given sizes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType } from "@etcd-ts/proto";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, put } from "../testing/index.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { AutoDisarm } from "./auto-disarm.ts";
import { StoreMeter } from "./store-meter.ts";

const mebibyte = 1024 * 1024;

/** Runs a member for some seconds. Its store has 50 MiB, of which one is in use. */
async function memberAfter(seconds: number, options: Partial<MemberOptions>, { freeBytes = 1e9, openViews = 0 } = {}) {
  const host = new BareHost();
  const member = await host.start(options);
  const seen = { defragCount: 0 };
  const defragment = async () => void seen.defragCount++;
  const backend = { sizeBytes: 50 * mebibyte, sizeInUseBytes: mebibyte, openViews, defragment };
  for (const [key, value] of Object.entries(backend)) Object.defineProperty(member.state.backend, key, { value });
  Object.assign(host.disk, { freeBytes: async () => freeBytes });

  for (let i = 0; i < 2 * seconds; i++) await host.pass(500);
  return { member, ...seen };
}

test("a store that is mostly free is defragmented, unless that is off, a snapshot is being read or the disk is full", async () => {
  for (const [autoDefrag, state, expected] of [
    [true, {}, [1, undefined]],
    [false, {}, [0, undefined]],
    [true, { openViews: 1 }, [0, "snapshot"]],
    [true, { freeBytes: 0 }, [0, "disk"]],
  ] as const) {
    const { member, defragCount } = await memberAfter(8, { autoDefrag }, state);
    assert.deepEqual([defragCount, member.space.state.defragObstacle], expected);
  }
});

test("free pages count against the quota if the file is over half of it, and the disk has less than 128 MiB left", async () => {
  for (const [quotaMebibytes, freeMebibytes, expected] of [
    [99, 127, true],
    [100, 127, false],
    [99, 128, false],
  ] as const) {
    const options = { quotaBackendBytes: quotaMebibytes * mebibyte };
    const { member } = await memberAfter(2, options, { freeBytes: freeMebibytes * mebibyte });
    assert.equal(member.local.backendQuota.usage.countsFreePages, expected);
  }
});

/** Returns a member that defragments automatically, and whose store is mostly free. `pass` takes seconds. */
async function fragmented(defragment: () => Promise<unknown> = async () => {}) {
  const host = new BareHost();
  const member = await host.start({ autoDefrag: true, quotaBackendBytes: 1024 * mebibyte });
  const backend = { sizeBytes: 50 * mebibyte, sizeInUseBytes: mebibyte, runCount: 0 };
  for (const key of ["sizeBytes", "sizeInUseBytes"] as const) {
    Object.defineProperty(member.state.backend, key, { get: () => backend[key] });
  }
  Object.assign(member.state.backend, { defragment: () => ++backend.runCount && defragment() });

  const pass = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) await host.pass(1000);
  };
  return { host, member, backend, pass };
}

test("the second member in the list retries a postponed defragmentation every two seconds", async () => {
  const { member, pass } = await fragmented();
  let attemptCount = 0;
  member.membership.apply({ type: "add", member: memberOf(1n) });
  const request = async () => {
    attemptCount++;
    const body = JSON.stringify({ space: { isDefragmenting: true } });
    return { status: 200, headers: {}, body: new TextEncoder().encode(body) };
  };
  Object.assign(member.network, { request });

  await pass(11);

  assert.equal(attemptCount, 3);
});

test("a member that cannot send requests to its peers decides alone", async () => {
  const { member, backend, pass } = await fragmented();
  member.membership.apply({ type: "add", member: memberOf(1n) });
  Object.assign(member.network, { request: undefined });

  await pass(7);

  assert.equal(backend.runCount, 1);
});

test("no automatic defragmentation starts during a manual one, whose duration is recorded in seconds", async (t) => {
  let finish = () => {};
  const { host, member, backend, pass } = await fragmented(() => new Promise<void>((resolve) => (finish = resolve)));
  const observe = t.mock.method(member.local.counters.defragSeconds, "observe");
  await host.pass(100);

  const manual = member.defragment();
  await pass(8);
  assert.equal(backend.runCount, 1);

  finish();
  await manual;
  assert.deepEqual(observe.mock.calls[0]?.arguments, [8]);
});

test("growth during an automatic defragmentation is exempt from the quota while a compaction waits", async () => {
  const { member, backend, pass } = await fragmented(() => new Promise(() => {}));
  await pass(7);
  const { usedBytes } = member.space.state;

  backend.sizeInUseBytes += mebibyte;
  Object.defineProperty(member.store, "isCompacting", { value: true });

  assert.equal(member.space.state.usedBytes, usedBytes);
});

test("a member that fails while it prepares a defragmentation does not run it, and ends its checks", async (t) => {
  const { member, backend, pass } = await fragmented();
  member.membership.apply({ type: "add", member: memberOf(1n) });
  const request = async () => {
    member.lifetime.failure = new Error("EIO");
    return { status: 404, headers: {}, body: new Uint8Array(0) };
  };
  Object.assign(member.network, { request });
  const disarm = t.mock.method(AutoDisarm.prototype, "check");

  await pass(7);
  backend.sizeInUseBytes = 1000 * mebibyte;
  await pass(2);

  assert.deepEqual([backend.runCount, member.space.state.isNearQuota, disarm.mock.callCount()], [0, false, 0]);
});

/** Returns a member with a quota of 100 MiB on a short disk, whose file has grown to `fileBytes` under a download. */
async function pinnedUpTo(fileBytes: number, { freeBytes }: { readonly freeBytes: number }) {
  const host = new BareHost();
  const member = await host.start({ quotaBackendBytes: 100 * mebibyte });
  const backend = { sizeBytes: 40 * mebibyte, sizeInUseBytes: 40 * mebibyte, openViews: 0 };
  for (const key of ["sizeBytes", "sizeInUseBytes", "openViews"] as const)
    Object.defineProperty(member.state.backend, key, { get: () => backend[key] });
  const pass = async (seconds: number) => {
    for (let i = 0; i < 10 * seconds; i++) await host.pass(100);
  };

  const opening = member.stateReader.view();
  await pass(1);
  Object.assign(backend, { sizeBytes: fileBytes, openViews: 1 });
  Object.assign(host.disk, { freeBytes: async () => freeBytes });
  await pass(2);

  const read = () => opening.then((view) => view.get("meta", Uint8Array.of(1)));
  return { host, member, backend, pass, read, isArmed: () => member.alarms.isActive(AlarmType.NOSPACE) };
}

test("a download that crowds the disk raises the alarm without a request, and its end clears it without a flag", async () => {
  const { member, backend, pass, read, isArmed } = await pinnedUpTo(101 * mebibyte, { freeBytes: 150 * mebibyte });
  assert.deepEqual([isArmed(), member.space.state.cause], [true, "reader"]);
  await read();

  backend.openViews = 0;
  await pass(2);
  assert.deepEqual([isArmed(), member.admits(1)], [false, true]);
});

test("a compaction waits for a download that crowds the disk, and then goes on", async () => {
  const { member, backend, pass } = await pinnedUpTo(101 * mebibyte, { freeBytes: 150 * mebibyte });
  member.store.compact(member.store.currentRevision);
  await pass(2);
  assert.equal(member.store.isCompacting, true);

  backend.openViews = 0;
  await pass(2);
  assert.equal(member.store.isCompacting, false);
});

test("a download that would fill the disk is ended", async () => {
  const { read } = await pinnedUpTo(60 * mebibyte, { freeBytes: 30 * mebibyte });
  await assert.rejects(read(), /too slow for the member's disk/);
});

test("a defragmentation removes the WAL before the last snapshot, but only if it then fits", async () => {
  for (const [missingBytes, isRemoved] of [
    [-100_000, false],
    [10_000, true],
    [mebibyte, false],
  ] as const) {
    const host = new BareHost();
    const member = await host.start({ snapshotCount: 10, maxWals: 100, walTuning: { segmentSizeBytes: 4096 } });
    for (let i = 0; i < 40; i++) await put(host, member, String(i).padEnd(500));
    const segmentCount = async () => (await host.disk.readdir("m1.etcd/member/wal")).length;
    await host.done((done) => void member.local.commitScheduler.commit().then(() => done()));
    const before = await segmentCount();

    const freeBytes = 32 * mebibyte + 2.1 * member.sizes.sizeBytes - missingBytes;
    Object.assign(host.disk, { freeBytes: async () => freeBytes });
    await host.done((done) => void member.defragment().then(() => done(), done));

    assert.equal((await segmentCount()) < before, isRemoved);
  }
});

test("a download is not ended for a shortage that the WAL has made up for since the last second", async () => {
  const { host, backend, read } = await pinnedUpTo(60 * mebibyte, { freeBytes: 40 * mebibyte });
  Object.assign(host.disk, { freeBytes: async () => 400 * mebibyte });
  for (let tick = 0; tick < 2; tick++) await host.pass(100);

  backend.sizeBytes += 20 * mebibyte;
  await host.pass(100);

  await assert.doesNotReject(read());
});

test("between two ticks, only a write of a 4,096th of the quota makes the member measure again", async (t) => {
  const host = new BareHost();
  const member = await host.start({ quotaBackendBytes: 4096 * 10_000, heartbeatMs: 10_000, electionMs: 50_000 });
  await put(host, member, "first".padEnd(10_000));
  const measure = t.mock.method(StoreMeter.prototype, "measure").mock;

  await put(host, member, "small");
  assert.equal(measure.callCount(), 0);

  await put(host, member, "large".padEnd(10_000));
  assert.equal(measure.callCount(), 1);
});
