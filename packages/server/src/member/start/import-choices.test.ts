// Tests which database or snapshot file an import takes and what it stores, with hand-built files.
import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltCorruptionError, BoltFile } from "@etcd-ts/bbolt";
import { Request } from "@etcd-ts/proto";
import { ConfChangeType, type Entry, emptyConfState, noBytes } from "@etcd-ts/raft";
import { buckets } from "../../ports/index.ts";
import { encodeMember, Membership, type ReadonlyMember } from "../../state/membership/index.ts";
import { readAppliedIndex, writeApplied } from "../../state/mvcc/index.ts";
import {
  firstReleaseWithoutTree,
  indexMarkerPath,
  recordAddedMember,
  recordClusterVersion,
  V2Store,
} from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import { wasRefused } from "../requests/refused-changes.ts";
import { BareHost, baseOptions, text } from "../testing/index.ts";
import { changeEntry, emptyEntry, v2Entry } from "../testing/log-entries.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { boltFileOf, databaseAt, hostWithLog, openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { importDatabase, openDatabase, refuseDatabaseWithoutLog } from "./import-database.ts";
import { importSnapshot } from "./import-snapshot.ts";
import { clusterRequestsIn } from "./members-in-database.ts";
import { removeStaleDatabases } from "./stale-databases.ts";

const snap = "m1.etcd/member/snap";
const emptyEntries = (count: number) => Array<Entry>(count).fill(emptyEntry);
const addition = (member: ReadonlyMember) =>
  changeEntry({
    type: member.isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode,
    nodeId: member.id,
    context: encodeMember(member),
  });

/** Places files in a host's snapshot directory, and opens its storage and its store. */
async function opened(host: BareHost, files: Readonly<Record<string, Uint8Array>>) {
  for (const [name, bytes] of Object.entries(files)) host.disk.place(`${snap}/${name}`, bytes);
  const storage = await storageOf(host);
  const openBefore = openFileCount(host.disk);
  const leakCount = () => openFileCount(host.disk) - openBefore;
  return { ports: toolPortsOf(host), options: baseOptions, storage, backend: host.openBackend(), leakCount };
}

/** Imports a database into an empty store, and returns that store. */
async function imported(entries: readonly Entry[], content: Parameters<typeof databaseAt>[1] = {}) {
  const host = await hostWithLog(entries);
  assert.equal(await importDatabase(await opened(host, { db: databaseAt(entries.length, content) })), true);
  return host.openBackend();
}

/** Returns a host whose log has only a snapshot at index 2, with one member and this cluster version. */
function v2Backup(version: string | undefined): Promise<BareHost> {
  const v2 = V2Store.open({ backend: new MemoryBackend() });
  v2.apply(recordAddedMember(memberOf(1n)));
  if (version !== undefined) v2.apply(recordClusterVersion(version));
  return hostWithLog(emptyEntries(2), { snapshot: { index: 2, data: v2.encodeSnapshot() } });
}

test("a database is imported if it is intact, within the log and ahead of the store, and is always closed", async () => {
  const damagedAt = (index: number) => databaseAt(index, { key: { a: new Uint8Array(5000) } }).fill(0xff, 8192, 8208);

  for (const [storeIndex, files, expectedIndex] of [
    [0, { db: databaseAt(2) }, 0],
    [0, { db: databaseAt(3) }, 3],
    [0, { db: databaseAt(2), "0000000000000003.snap.db": databaseAt(4) }, 4],
    [2, { db: databaseAt(3) }, 3],
    [3, { db: databaseAt(3) }, 3],
    [3, { db: databaseAt(5) }, 5],
    [3, { db: databaseAt(6) }, 3],
    [3, { db: text("no database") }, 3],
    [3, { db: damagedAt(4) }, 3],
    [4, { db: databaseAt(3) }, 4],
  ] as const) {
    const host = await hostWithLog(emptyEntries(5), { snapshot: { index: 3, data: noBytes } });
    const source = await opened(host, files);
    writeApplied(source.backend, { index: storeIndex, term: 1 });
    await source.backend.commit();

    const isImported = await importDatabase(source);

    assert.deepEqual(
      [isImported, readAppliedIndex(host.openBackend()), source.leakCount()],
      [expectedIndex !== storeIndex, expectedIndex, 0],
    );
  }
});

test("a database without a consistent index of eight bytes has applied nothing, and is not imported", async () => {
  for (const content of [{}, { meta: {} }, { meta: { consistent_index: new Uint8Array(9).fill(1) } }]) {
    const source = await opened(await hostWithLog(emptyEntries(1)), { db: boltFileOf(content) });

    await refuseDatabaseWithoutLog(source.ports, baseOptions);

    assert.deepEqual([await importDatabase(source), source.leakCount()], [false, 0]);
  }
});

test("an import accepts the server's own storage version, and names the file that it cannot use", async () => {
  await imported(emptyEntries(1), { meta: { storageVersion: "3.7.0" } });
  await assert.rejects(
    imported(emptyEntries(1), { future: { a: "b" } }),
    /^Error: cannot import \S+snap\/db: .*future/,
  );

  const { disk } = new BareHost();
  disk.place("db", text("no database"));
  await assert.rejects(openDatabase(disk, "db"), ({ cause }: Error) => cause instanceof BoltCorruptionError);
  assert.equal(openFileCount(disk), 0);
});

test("an import takes the voters and learners from the log, and notes the changes that were refused", async () => {
  const backend = await imported([memberOf(1n), memberOf(2n, { isLearner: true }), memberOf(1n)].map(addition));

  assert.deepEqual({ ...readConfState(backend) }, { ...emptyConfState(), voters: [1n], learners: [2n] });
  assert.deepEqual(
    [1, 2, 3].map((index) => wasRefused(backend, index)),
    [false, false, true],
  );
});

test("an import takes the database's downgrade, and its cluster version unless the log has one", async () => {
  const downgrade = '{"target-version":"3.4.0","enabled":true}';
  const content = { cluster: { clusterVersion: "3.5.0", downgrade } };
  const inLog = { ...emptyEntry, data: Request.encode({ ...recordClusterVersion("3.4.0"), id: 1n }) };

  for (const [entry, version] of [
    [emptyEntry, "3.5.0"],
    [inLog, "3.4.0"],
  ] as const) {
    const membership = new Membership({ backend: await imported([entry], content) });

    assert.deepEqual([membership.clusterVersion, membership.downgrade.enabled], [version, true]);
  }
});

test("the imported v2 index is marked as local only for several members of a release without a v2 tree", async () => {
  const pair = [1n, 2n].map((id) => addition(memberOf(id)));

  for (const [entries, cluster, marker] of [
    [pair, { clusterVersion: "3.7.0" }, "local"],
    [pair, { clusterVersion: firstReleaseWithoutTree }, "local"],
    [pair, { clusterVersion: "3.4.0" }, undefined],
    [pair, {}, undefined],
    [pair.slice(1), { clusterVersion: "3.7.0" }, undefined],
    [[...pair, v2Entry("PUT", "/1/a")], { clusterVersion: "3.7.0" }, undefined],
  ] as const) {
    assert.equal(V2Store.open({ backend: await imported(entries, { cluster }) }).peek(indexMarkerPath)?.value, marker);
  }
});

test("an import keeps a v2 tree of more than a thousand nodes, from a log of more than a thousand entries", async () => {
  const paths = Array.from({ length: 1030 }, (_, at) => `/1/${at}`);
  const host = await hostWithLog(paths.map((path) => v2Entry("PUT", path)));
  const db = boltFileOf({ meta: { consistent_index: Uint8Array.of(0, 0, 0, 0, 0, 0, 4, 0) } });

  await importDatabase(await opened(host, { db }));

  const v2 = V2Store.open({ backend: host.openBackend() });
  assert.deepEqual([v2.peek("/1")?.nodes?.length, v2.index], [1024, 1024]);
});

test("an import keeps an extension's data only if Go etcd has never run on the directory", async () => {
  for (const term of [1, 2]) {
    const host = await hostWithLog([{ ...emptyEntry, term }]);
    const source = await opened(host, { db: databaseAt(1, { meta: { "example/record": "data" } }) });
    const open = () => assert.fail("not opened");
    const extensions = [{ kinds: ["example"], keyPrefix: "example/", scope: "data", open }] as const;

    await importDatabase({ ...source, ports: { ...source.ports, extensions } });

    assert.equal(host.openBackend().get(buckets.meta, text("example/record")) !== undefined, term === 1);
  }
});

test("a snapshot file without a database is imported only if its cluster ran etcd 2", async () => {
  const host = await v2Backup("2.3.0");
  const source = await opened(host, {});

  assert.equal(await importSnapshot(source), true);

  const backend = host.openBackend();
  assert.deepEqual([readAppliedIndex(backend), readConfState(backend)?.voters], [2, [1n]]);
  assert.deepEqual(source.ports.log.take(), [
    ["info: restored the v2 store from a snapshot file", { "snapshot-index": 2 }],
  ]);
  for (const version of ["3.2.0", undefined]) {
    await assert.rejects(importSnapshot(await opened(await v2Backup(version), {})), /the backend is missing/);
  }
});

test("a snapshot file without a v2 tree is not imported", async () => {
  const host = await hostWithLog(emptyEntries(2), { snapshot: { index: 2, data: noBytes } });

  assert.equal(await importSnapshot(await opened(host, {})), false);
});

test("a snapshot file is imported beside a database that is known to have no data of clients", async (t) => {
  const record = { a: "b" };
  const harmless = boltFileOf({
    meta: record,
    auth: record,
    cluster: record,
    members: record,
    members_removed: record,
  });
  const source = await opened(await v2Backup("3.4.0"), { db: harmless });
  assert.deepEqual([await importSnapshot(source), source.leakCount()], [true, 0]);

  const damaged = await opened(await v2Backup("3.4.0"), { db: text("no database") });
  await assert.rejects(importSnapshot(damaged), /contains v3 data/);

  t.mock.method(BoltFile, "open", () => Promise.reject(new Error("EIO")));
  await assert.rejects(importSnapshot(damaged), /EIO/);
});

test("the members of a database need valid IDs and records, but no removed members or cluster version", async () => {
  const requestsIn = async (members: Readonly<Record<string, string | Uint8Array>>) => {
    const { disk } = new BareHost();
    disk.place("db", boltFileOf({ members }));
    return clusterRequestsIn(await BoltFile.open(await disk.open("db", "read")));
  };

  assert.equal((await requestsIn({ a: encodeMember(memberOf(0xan)) })).length, 2);
  await assert.rejects(requestsIn({ a: "{" }), /^Error: the database has a corrupt member record: ./);
  await assert.rejects(requestsIn({ x: "{}" }), /bucket members of the database has the invalid member ID "x"/);
});

test("only a `db` that is ahead of the log is kept aside, and the store is committed before any removal", async (t) => {
  const removed = "warn: removed the superseded database of Go's etcd; back up with `etcdctl snapshot save`";
  const ignored =
    "warn: ignored a database that does not belong to this log; to use it, run `etcdutl snapshot restore`";

  for (const [files, left, lines] of [
    [{}, [], []],
    [{ db: databaseAt(2) }, [], [[removed, { path: `${snap}/db` }]]],
    [{ db: databaseAt(3) }, ["db.ignored"], [[ignored, { path: `${snap}/db.ignored` }]]],
    [{ "db.tmp": databaseAt(3) }, [], [[removed, { path: `${snap}/db.tmp` }]]],
  ] as const) {
    const host = await hostWithLog(emptyEntries(2));
    const source = await opened(host, files);
    const commit = t.mock.method(source.backend, "commit");

    await removeStaleDatabases(source);

    assert.deepEqual([source.ports.log.take(), commit.mock.callCount(), source.leakCount()], [lines, lines.length, 0]);
    assert.deepEqual(await host.disk.cutPower({ survival: "none" }).readdir(snap), left);
  }
});

test("the removal of a stale database tolerates only errors of the disk", async (t) => {
  const host = await hostWithLog(emptyEntries(2));
  const source = await opened(host, { db: noBytes });
  t.mock.method(host.disk, "remove", () => Promise.reject(new TypeError("a bug")));

  await assert.rejects(removeStaleDatabases(source), /a bug/);
});

test("an error in reading the database fails the import unchanged, unless the store reaches the log", async (t) => {
  const error = new Error("EIO");
  t.mock.method(BoltFile, "open", () => Promise.reject(error));

  for (const index of [2, 3]) {
    const host = await hostWithLog(emptyEntries(3), { snapshot: { index: 3, data: noBytes } });
    const source = await opened(host, { db: noBytes });
    writeApplied(source.backend, { index, term: 1 });

    assert.equal(await importDatabase(source).catch((thrown) => thrown), index === 2 ? error : false);
    assert.equal(await importSnapshot(source), false);
  }
});
