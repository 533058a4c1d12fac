// Tests how both exports treat the entries that the store lacks, with hand-built logs and stores.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltFile } from "@etcd-ts/bbolt";
import { CompactionRequest, leasepb, PutRequest, Request } from "@etcd-ts/proto";
import { ConfChangeType, type Entry, emptyConfState, noBytes } from "@etcd-ts/raft";
import { type Backend, buckets } from "../../ports/index.ts";
import { openSha256 } from "../../ports/testing/index.ts";
import { type Extension, encodeExtension } from "../../state/apply/index.ts";
import { encodeMember, Membership } from "../../state/membership/index.ts";
import { MvccStore, writeApplied } from "../../state/mvcc/index.ts";
import { snapshotRecords, V2Store } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { ShortWalError, Wal, WalCorruptionError } from "../../storage/wal/index.ts";
import { writeConfState } from "../requests/conf-state-record.ts";
import { openDatabase } from "../start/import-database.ts";
import { type BareHost, baseOptions, text } from "../testing/index.ts";
import { changeEntry, emptyEntry, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { hostWithLog, type LogFacts, openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { exportSnapshot } from "./export-snapshot.ts";
import { exportStore } from "./export-store.ts";

const snap = "m1.etcd/member/snap";
const put = v3Entry("put", PutRequest.encode(PutRequest.create({ key: text("a") })));
const addition = changeEntry({ type: ConfChangeType.addNode, nodeId: 2n, context: encodeMember(memberOf(2n)) });
const behind = /^Error: the store is behind the WAL/;

/** Returns a host whose log has two empty entries and then `tail`. By default, its store has applied those two. */
async function fixture(tail: readonly Entry[], prepare: (backend: Backend) => unknown = () => {}, facts?: LogFacts) {
  const host = await hostWithLog([emptyEntry, emptyEntry, ...tail], facts);
  const backend = host.openBackend();
  writeApplied(backend, { index: 2, term: 1 });
  writeConfState(backend, { ...emptyConfState(), voters: [1n] });
  V2Store.open({ backend });
  prepare(backend);
  await backend.commit();
  return host;
}

const versioned = (version: string) => (backend: Backend) => new Membership({ backend }).setClusterVersion(version);

function toEtcd(host: BareHost, backend = host.openBackend()) {
  return exportStore(toolPortsOf(host), { options: { ...baseOptions, dropsV2: false }, backend });
}

function toSnapshot(host: BareHost, ports: Partial<Parameters<typeof exportSnapshot>[0]> = {}) {
  return exportSnapshot(
    { ...toolPortsOf(host), openDigest: openSha256, openBackend: () => new MemoryBackend(), ...ports },
    { options: { ...baseOptions, path: "saved.db", skipsWal: false }, backend: host.openBackend() },
  );
}

async function recordIn({ disk }: BareHost, path: string, [bucket, key]: readonly [string, string]) {
  const database = await BoltFile.open(await disk.open(path, "read"));
  return (await database.bucket(bucket))?.get(text(key));
}

test("an export to Go etcd is refused if an entry after the store needs this server, and closes the WAL", async () => {
  for (const [entry, version, isRefused] of [
    [emptyEntry, "3.6.0", false],
    [addition, "3.6.0", false],
    [put, "3.6.0", false],
    [v2Entry("PUT", "/1/a"), "3.5.0", false],
    [v2Entry("PUT", "/1/a"), "3.6.0", true],
    [v3Entry("leaseCheckpoint"), "3.5.0", true],
    [v3Entry("extension", encodeExtension("example", noBytes)), "3.5.0", true],
  ] as const) {
    const host = await fixture([emptyEntry, entry], versioned(version));

    await (isRefused ? assert.rejects(toEtcd(host), behind) : toEtcd(host));

    assert.equal(openFileCount(host.disk), 0);
  }
});

test("an export to Go etcd needs a store that has a Raft configuration, and ends within the log", async () => {
  const snapshot = { index: 3, data: noBytes };
  const at = (index: number) => fixture([put], (backend) => writeApplied(backend, { index, term: 1 }), { snapshot });

  await assert.rejects(toEtcd(await at(2)), behind);
  await toEtcd(await at(3));
  await assert.rejects(toEtcd(await at(4)), behind);
  await assert.rejects(toEtcd(await hostWithLog([put])), behind);
});

test("an export to Go etcd durably commits the store's entries, and does not write the later ones again", async () => {
  for (const commit of [1, 3]) {
    const host = await fixture([put], undefined, { commit });
    const dir = "m1.etcd/member/wal";

    await toEtcd(host);

    const disk = host.disk.cutPower({ survival: "none" });
    const { hardState, entries } = await Wal.read({ disk }, { dir, snapshot: { index: 2, term: 1 } });
    assert.deepEqual([{ ...hardState }, entries.length], [{ term: 1, vote: 1n, commit: Math.max(commit, 2) }, 1]);
    assert.equal((await openDatabase(disk, `${snap}/db`))?.appliedIndex, 2);

    const segment = Buffer.from(disk.contents(`${dir}/0000000000000000-0000000000000000.wal`).subarray(0, 4096));
    assert.equal(segment.indexOf(put.data), segment.lastIndexOf(put.data));
  }
});

test("v2 keys prevent an export from etcd 3.6 on, but a directory of keys that is empty again does not", async () => {
  const withRequests = (...methods: string[]) =>
    fixture([], (backend) => {
      versioned("3.6.0")(backend);
      const v2 = V2Store.open({ backend });
      for (const method of methods) v2.apply(Request.create({ method, path: "/1/a" }));
    });

  await assert.rejects(toEtcd(await withRequests("PUT")), /v2 keys, which etcd 3\.6 does not support/);
  await toEtcd(await withRequests("PUT", "DELETE"));
});

test("both exports name the storage version, and only a snapshot has lease checkpoints and extension data", async () => {
  const extension = { kinds: ["example"], keyPrefix: "example/", scope: "data" } as unknown as Extension;
  const host = await fixture([], (backend) => {
    versioned("3.6.0")(backend);
    backend.put(buckets.lease, text("12345678"), leasepb.Lease.encode({ id: 7n, ttl: 60, remainingTtl: 5 }));
    backend.put(buckets.meta, text("example/record"), text("data"));
  });

  await toEtcd(host);
  await toSnapshot(host, { extensions: [extension] });

  for (const [path, remainingTtl, hasData] of [
    [`${snap}/db`, 0, false],
    ["saved.db", 5, true],
  ] as const) {
    assert.equal(new TextDecoder().decode(await recordIn(host, path, ["meta", "storageVersion"])), "3.6.0");
    assert.equal(leasepb.Lease.decode((await recordIn(host, path, ["lease", "12345678"]))!).remainingTtl, remainingTtl);
    assert.equal(Buffer.from(host.disk.contents(path)).includes("example/record"), hasData);
  }
});

test("an export to Go etcd that cannot write its database leaves no partial file, and nothing open", async (t) => {
  const host = await fixture([]);
  host.disk = host.disk.killProcess({
    fault: ({ kind, path }) => (kind === "sync" && path === `${snap}/tmp.db.store` ? "ENOSPC" : undefined),
  });
  const backend = host.openBackend();
  const view = backend.view();
  const close = t.mock.fn();
  t.mock.method(backend, "view", () => ({ ...view, close }));

  await assert.rejects(toEtcd(host, backend), { code: "ENOSPC" });

  assert.deepEqual(await host.disk.readdir(snap), ["0000000000000001-0000000000000002.snap"]);
  assert.deepEqual([openFileCount(host.disk), close.mock.callCount()], [0, 1]);
});

test("a snapshot has every kind of entry after the store, and its temporary store is closed and removed", async (t) => {
  const host = await fixture([addition, emptyEntry, put], undefined, { snapshot: { index: 1, data: noBytes } });
  const copy = new MemoryBackend();
  const close = t.mock.method(copy, "close");
  const openBackend = (path: string) => {
    assert.match(path, /^saved\.db\.[0-9a-f]+\.tmp$/);
    host.disk.place(`${path}/content`, noBytes);
    return copy;
  };

  assert.equal(await toSnapshot(host, { openBackend }), 3);

  assert.deepEqual([close.mock.callCount(), openFileCount(host.disk), host.clock.pendingTimers], [1, 0, 0]);
  assert.deepEqual(await host.disk.readdir("."), ["m1.etcd", "saved.db"]);
  assert.match(host.disk.trace(), /^rename saved.db.part saved.db\nsyncdir \.$/m);

  host.disk = host.disk.cutPower({ survival: "none" });
  assert.equal((await openDatabase(host.disk, "saved.db"))?.appliedIndex, 5);
  assert.ok(await recordIn(host, "saved.db", ["members", "2"]));
});

test("a store that has every entry is saved without a temporary copy", async () => {
  const host = await fixture([], undefined, { snapshot: { index: 2, data: noBytes } });

  assert.equal(await toSnapshot(host, { openBackend: () => assert.fail("copied") }), 0);
});

test("a snapshot takes what a short WAL still has, but no other error of the WAL is ignored", async (t) => {
  const host = await fixture([put, put], undefined, { snapshot: { index: 1, data: noBytes } });
  const content = await Wal.read(host, { dir: "m1.etcd/member/wal", snapshot: { index: 1, term: 1 } });
  const loseOnce = (loss: Error) => t.mock.method(Wal, "read", async () => ({ ...content, loss }), { times: 1 });
  const fault = { file: "wal", offset: 0, expected: "", found: "" };

  loseOnce(new ShortWalError(fault));
  assert.equal(await toSnapshot(host), 2);

  loseOnce(new WalCorruptionError(fault));
  await assert.rejects(toSnapshot(host), WalCorruptionError);
});

test("no entry is applied for a snapshot while an extension blocks entries", async () => {
  const open = () => ({ blocksEntries: true, apply: () => undefined, reload() {} });
  const extension: Extension = { kinds: ["example"], keyPrefix: "example/", scope: "cluster", open };

  await assert.rejects(toSnapshot(await fixture([put]), { extensions: [extension] }), /while it was installing/);
});

test("an export to Go etcd checks every entry after the store, also in a log that begins at a snapshot", async () => {
  const host = await fixture([v3Entry("leaseCheckpoint")], undefined, { snapshot: { index: 1, data: noBytes } });

  await assert.rejects(toEtcd(host), behind);
});

test("the snapshot file of an export lacks the v2 keys that the operator has dropped", async () => {
  const host = await fixture([], (backend) => {
    versioned("3.6.0")(backend);
    V2Store.open({ backend }).apply(Request.create({ method: "PUT", path: "/1/a" }));
  });

  await exportStore(toolPortsOf(host), { options: { ...baseOptions, dropsV2: true }, backend: host.openBackend() });

  const { snapshots, snapshot } = await storageOf(host);
  assert.equal(snapshotRecords(await snapshots.readData(snapshot!)).peek("/1/a"), undefined);
});

test("a compaction after the store is only scheduled for a snapshot, and the replay closes its store", async (t) => {
  const host = await fixture([
    put,
    put,
    v3Entry("compaction", CompactionRequest.encode({ revision: 3, physical: false })),
  ]);
  const close = t.mock.method(MvccStore.prototype, "close");

  await toSnapshot(host);

  assert.ok(await recordIn(host, "saved.db", ["meta", "scheduledCompactRev"]));
  assert.deepEqual(
    [await recordIn(host, "saved.db", ["meta", "finishedCompactRev"]), close.mock.callCount()],
    [undefined, 1],
  );
});
