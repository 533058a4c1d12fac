import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@etcd-ts/proto";
import { type Disk, DiskError, diskErrorCodes, silentLogger } from "../../ports/index.ts";
import { FakeClock, FakeDisk, RecordedMetrics, SeededRandom, survivals } from "../../ports/testing/index.ts";
import { Wal, WalCorruptionError } from "../../storage/wal/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, baseOptions, drainMicrotasks } from "../testing/index.ts";
import { emptyEntry } from "../testing/log-entries.ts";
import { hostWithLog, openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { openStorage, whenFree } from "./open-storage.ts";

const identity = { memberId: 1n, clusterId: 2n };

function portsOn(disk: FakeDisk) {
  const log = silentLogger;
  return { clock: new FakeClock(), disk, log, metrics: new RecordedMetrics() };
}

for (const walDir of [undefined, "/logs/etcd/wal"]) {
  for (const survival of survivals) {
    const where = walDir === undefined ? "in the data directory" : "in a directory of its own";
    test(`a newly created log ${where} survives a power cut (unsynced writes kept: ${survival})`, async () => {
      const options = { dataDir: "/data/etcd", walDir, maxWals: 5 } as MemberOptions;
      const random = new SeededRandom(1);
      const disk = new FakeDisk({ random });
      const made = await openStorage(portsOn(disk), options, async () => identity);
      assert.equal(made.fresh, true);
      const after = disk.cutPower({ survival });
      const refuse = () => assert.fail("the log is gone and would be made anew");
      const opened = await openStorage(portsOn(after), options, refuse);
      assert.deepEqual(opened.identity, identity);
    });
  }
}

test("openStorage() logs a warning if other users can access the data directory", async () => {
  const fake = new FakeDisk({ random: new SeededRandom(1) });
  const stat = async (path: string) => {
    const found = await fake.stat(path);
    return path === "/data/etcd" ? { kind: "directory", sizeBytes: 0, openMode: "drwxr-xr-x" } : found;
  };
  const disk = new Proxy(fake, {
    get(target, name) {
      if (name === "stat") return stat;
      const value = Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  const warnings: unknown[] = [];
  const log = { ...silentLogger, warn: (_message: string, fields?: object) => void warnings.push(fields) };
  const options = { dataDir: "/data/etcd", walDir: undefined, maxWals: 5 } as MemberOptions;
  await openStorage({ ...portsOn(disk), log }, options, async () => identity);
  assert.match(JSON.stringify(warnings), /the permission is \\"drwxr-xr-x\\"/);
});

const options = { dataDir: "/data/etcd", walDir: undefined, maxWals: 5, walTuning: { segmentSizeBytes: 4096 } };
const confState = { voters: [1n], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
const refuse = () => assert.fail("the log is gone and would be made anew");

/**
 * Returns a disk with a WAL of 60 entries in several segments, and snapshots at indexes 20 and 40.
 * `unrecorded` adds a snapshot file at index 50 that has no WAL record.
 */
async function writtenDisk({ unrecorded }: { unrecorded: boolean }): Promise<FakeDisk> {
  const disk = new FakeDisk({ random: new SeededRandom(1) });
  const { wal, snapshots, lock } = await openStorage(
    portsOn(disk),
    options as unknown as MemberOptions,
    async () => identity,
  );
  for (let index = 1; index <= 60; index++) {
    const entry = { index, term: 1, type: raftpb.EntryType.EntryNormal, data: new Uint8Array(500) };
    const hardState = { term: 1, vote: 1n, commit: index };
    await new Promise<void>((resolve) => {
      wal.append({ entries: [entry], hardState, mustSync: true }, () => resolve());
    });
    if (index !== 20 && index !== 40 && !(unrecorded && index === 50)) continue;
    await snapshots.save({ metadata: { index, term: 1, confState }, data: new Uint8Array(0) });
    if (index !== 50) await wal.saveSnapshot({ index, term: 1, confState });
  }
  await wal.close();
  await lock.release();
  return disk;
}

/** Opens the storage. Returns the snapshot's index, the log's last index, and how often each segment was opened. */
async function reopened(disk: FakeDisk) {
  const opens = new Map<string, number>();
  const open: Disk["open"] = (path, mode) => {
    if (path.endsWith(".wal")) opens.set(path, (opens.get(path) ?? 0) + 1);
    return disk.open(path, mode);
  };
  const watched = new Proxy(disk, {
    get: (target, name) => {
      if (name === "open") return open;
      const value: unknown = Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  const { raftLog, snapshot, wal } = await openStorage(portsOn(watched), options as unknown as MemberOptions, refuse);
  await wal.close();
  const first = snapshot?.metadata.index ?? 0;
  return { first, last: raftLog.lastIndex(), opens: [...opens.values()] };
}

test("the log is read once, starting at the segment of the newest snapshot", async () => {
  const disk = await writtenDisk({ unrecorded: false });
  const segments = (await disk.readdir("/data/etcd/member/wal")).filter((name) => name.endsWith(".wal")).length;
  const { first, last, opens } = await reopened(disk);
  assert.deepEqual([first, last], [40, 60]);
  assert.ok(opens.length < segments, `${opens.length} of ${segments} segments are read`);
  assert.deepEqual(new Set(opens), new Set([1]));
});

test("a snapshot file without a WAL record is skipped in favour of the previous one", async () => {
  const { first, last } = await reopened(await writtenDisk({ unrecorded: true }));
  assert.deepEqual([first, last], [40, 60]);
});

test("a corrupt log is refused, whether or not the newest snapshot file has a WAL record", async () => {
  for (const unrecorded of [false, true]) {
    const disk = await writtenDisk({ unrecorded });
    const names = (await disk.readdir("/data/etcd/member/wal")).filter((name) => name.endsWith(".wal"));
    disk.flip(`/data/etcd/member/wal/${names.at(-2)}`, { position: 2000, mask: 4 });
    await assert.rejects(reopened(disk), WalCorruptionError);
  }
});

test("a new WAL's directories and their ancestors are each synced once, up to the root or the working directory", async () => {
  for (const [dataDir, walDir, expected] of [
    ["a", "/b/c/wal", ["a/member", "a", ".", "/b/c", "/b", "/"]],
    ["/a", "wal", ["/a/member", "/a", "/", "."]],
  ] as const) {
    const ports = toolPortsOf(new BareHost());

    await openStorage(ports, { ...baseOptions, dataDir, walDir }, async () => identity);

    const synced = ports.disk.trace().match(/(?<=^syncdir ).*/gm)!;
    assert.deepEqual([synced.slice(0, expected.length), ports.log.take()], [expected, []]);
  }
});

test("the WAL keeps --max-wals segments or all, and accepts a loss only if the options allow it", async (t) => {
  const open = t.mock.method(Wal, "open");

  for (const [changes, expected] of [
    [{ maxWals: 1 }, [1, undefined, undefined]],
    [{ maxWals: 0, forceNewCluster: true }, [Infinity, true, undefined]],
    [{ terms: { isResumed: true } }, [5, undefined, true]],
  ] as const) {
    await openStorage(toolPortsOf(await hostWithLog([emptyEntry])), { ...baseOptions, ...changes }, refuse);

    const { segmentsKept, acceptsLostEnd, acceptsShortWal } = open.mock.calls.at(-1)!.arguments[1];
    assert.deepEqual([segmentsKept, acceptsLostEnd, acceptsShortWal], expected);
  }
});

test("a snapshot counts once the WAL has committed it, and a log is fresh only without one and without entries", async () => {
  const snapshot = { index: 1, data: new Uint8Array(0) };

  for (const [entries, facts, expected] of [
    [[], {}, [undefined, true]],
    [[emptyEntry], {}, [undefined, false]],
    [[emptyEntry], { snapshot }, [1, false]],
    [[emptyEntry], { snapshot, commit: 0 }, [undefined, false]],
  ] as const) {
    const host = await hostWithLog(entries, facts);

    const storage = await storageOf(host);

    assert.deepEqual([storage.snapshot?.metadata.index, storage.fresh], expected);
    await storage.wal.close();
    await storage.lock.release();
    assert.equal(openFileCount(host.disk), 0);
  }
});

test("an error of the disk while the WAL is opened is not retried, and unlocks the directory", async (t) => {
  const host = await hostWithLog([emptyEntry]);
  const error = new DiskError("EIO", { operation: "open", path: "wal" });
  t.mock.method(Wal, "open", () => Promise.reject(error), { times: 1 });

  await assert.rejects(storageOf(host), error);

  assert.equal(openFileCount(host.disk), 0);
});

test("a WAL that is unreadable without its snapshot file is reported as a fault of that file", async () => {
  const disk = await writtenDisk({ unrecorded: false });
  await disk.remove("/data/etcd/member/snap");
  await disk.remove("/data/etcd/member/wal/0000000000000000-0000000000000000.wal");

  await assert.rejects(reopened(disk), /0000000000000028\.snap at 0: expected a snapshot file/);
});

test("a locked directory is tried again every 200 ms, with one warning", async () => {
  const host = new BareHost();
  const ports = toolPortsOf(host);
  const triesMs: number[] = [];
  const locked = new DiskError(diskErrorCodes.locked, { operation: "lock", path: "data" });

  const waiting = whenFree(ports, "data", async () => {
    if (triesMs.push(host.clock.nowMs()) < 3) throw locked;
  });
  await drainMicrotasks();
  await host.done((done) => void waiting.then(() => done(), done));

  assert.deepEqual(triesMs, [0, 200, 400]);
  assert.deepEqual(ports.log.take(), [
    ["warn: waiting for another process that uses the data directory", { "data-dir": "data" }],
  ]);
});

test("a WAL whose commit index is that of its snapshot is opened only once", async (t) => {
  const host = await hostWithLog([emptyEntry], { snapshot: { index: 1, data: new Uint8Array(0) } });
  const open = t.mock.method(Wal, "open");

  await storageOf(host);

  assert.equal(open.mock.callCount(), 1);
});
