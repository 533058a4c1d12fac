// Tests the decisions of the offline tools that read a member's directory: the export to Go etcd, and the v2 backup.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { noBytes } from "@etcd-ts/raft";
import { DiskError } from "../../ports/index.ts";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import type { Extension } from "../../state/apply/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { Wal, WalCorruptionError } from "../../storage/wal/index.ts";
import { openDatabase } from "../start/import-database.ts";
import { versionsIn } from "../start/plan-start.ts";
import { readLog } from "../start/stored-log.ts";
import { BareHost, baseOptions, put } from "../testing/index.ts";
import { backUpV2 } from "./back-up-v2.ts";
import { exportStore } from "./export-store.ts";

const backup = () => ({ from: baseOptions, to: { dataDir: "copy", walDir: undefined }, scratch: new MemoryBackend() });
const portsOf = ({ clock, disk, log, random }: BareHost) => ({
  clock,
  disk,
  log,
  random,
  metrics: new RecordedMetrics(),
});

/** Returns a host whose running member has written a v3 key and a v2 key, and has committed both to its store. */
async function running() {
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");
  await host.done((done) => member.proposeV2(Request.create({ method: "PUT", path: "/1/b" }), done));
  await host.pass(2000);
  return { host, member };
}

function exported(host: BareHost, ...reports: (ReturnType<NonNullable<Extension["export"]>> | undefined)[]) {
  const extensions = reports.map((report) =>
    report === undefined ? {} : { export: () => report },
  ) as unknown as Extension[];
  return exportStore(
    { ...portsOf(host), extensions },
    { options: { ...baseOptions, dropsV2: true }, backend: host.openBackend() },
  );
}

test("an export returns the warnings of the extensions that have any", async () => {
  const { host, member } = await running();
  await member.stop();
  assert.deepEqual((await exported(host, undefined, { rejectsWrites: true }, { warning: "lost" })).warnings, ["lost"]);
});

test("writes that are only in the WAL prevent an export if an extension may reject them", async () => {
  const { host, member } = await running();
  await put(host, member, "c");
  host.disk = host.disk.killProcess();

  await assert.rejects(exported(host, {}, { rejectsWrites: true }), /the store is behind the WAL: start the member/);
  assert.equal((await exported(host, {})).path, "m1.etcd/member/snap/db");
});

test("a v2 backup of a running member has a new identity, and no entries to replay", async () => {
  const { host } = await running();
  host.disk.place("copy/unrelated", noBytes);
  const lastIndex = await backUpV2(portsOf(host), backup());

  const { raftLog, identity } = await readLog(portsOf(host), backup().to);
  assert.deepEqual([raftLog.firstIndex() - 1, raftLog.lastIndex()], [lastIndex, lastIndex]);
  assert.notDeepEqual(identity, (await readLog(portsOf(host), baseOptions)).identity);
});

test("a v2 backup reads a running member's log up to ten times, but only after errors that its writes can cause", async (t) => {
  const { host } = await running();
  const diskError = (code: "ENOENT" | "EIO") => new DiskError(code, { operation: "open", path: "wal" });

  // An attempt that meets corruption reads a second time, from the snapshots that the WAL records.
  for (const [error, reads] of [
    [new WalCorruptionError({ file: "wal", offset: 0, expected: "", found: "" }), 20],
    [diskError("ENOENT"), 10],
    [diskError("EIO"), 1],
  ] as const) {
    const read = t.mock.method(Wal, "read", () => Promise.reject(error));
    await assert.rejects(backUpV2(portsOf(host), backup()), error);
    assert.equal(read.mock.callCount(), reads);
    read.mock.restore();
  }
});

test("a v2 backup needs a WAL, and creates no lock file in a directory that has none", async () => {
  await assert.rejects(backUpV2(portsOf(new BareHost()), backup()), /no WAL found in m1.etcd\/member\/wal/);

  const { host, member } = await running();
  await member.stop();
  await host.disk.remove("m1.etcd/LOCK").catch(() => {});
  await backUpV2(portsOf(host), backup());
  assert.equal(await host.disk.stat("m1.etcd/LOCK"), undefined);
});

test("a /version response needs a server version, and its cluster version may be undecided", () => {
  const parse = (text: string) => versionsIn(new TextEncoder().encode(text));

  assert.deepEqual(parse('{"etcdserver":"13.16.25-rc","etcdcluster":"3.6.0"}'), {
    server: "13.16.25-rc",
    cluster: "3.6.0",
  });
  assert.deepEqual(parse('{"etcdserver":"3.6.1","etcdcluster":"not_decided"}'), {
    server: "3.6.1",
    cluster: undefined,
  });
  for (const text of ["", "{}", '{"etcdserver":"v3.6.1"}', '{"etcdserver":"3.6"}', '{"etcdserver":["3.6.1"]}'])
    assert.equal(parse(text), undefined);
});

test("a v2 write that is only in the WAL prevents an export to a release without v2, but a v3 write does not", async () => {
  for (const isV2 of [true, false]) {
    const host = new BareHost();
    const member = await host.start();
    await host.until(() => member.membership.clusterVersion !== undefined);
    await member.stop();

    const again = await host.start();
    await put(host, again, "a");
    if (isV2) await host.done((done) => again.proposeV2(Request.create({ method: "PUT", path: "/1/b" }), done));
    host.disk = host.disk.killProcess();

    const options = { ...baseOptions, dropsV2: false };
    const exporting = exportStore({ ...portsOf(host), extensions: [] }, { options, backend: host.openBackend() });
    await (isV2 ? assert.rejects(exporting, /the store is behind the WAL/) : exporting);
  }
});

test("an export durably records a committed snapshot at the store's index, once however often it runs", async () => {
  const { host, member } = await running();
  await member.stop();
  await exported(host);
  await exported(host);

  const snapshots = await Wal.validSnapshots(
    { disk: host.disk.cutPower({ survival: "none" }) },
    { dir: "m1.etcd/member/wal" },
  );
  assert.deepEqual(
    snapshots.map(({ index }) => index),
    [0, member.appliedIndex],
  );
});

test("a v2 backup of a stopped member has a database with its last index, and leaves nothing open or locked", async () => {
  const { host, member } = await running();
  await member.stop();
  const before = host.disk.trace().length;
  const lastIndex = await backUpV2(portsOf(host), backup());

  const trace = host.disk.trace().slice(before);
  assert.match(trace, /^lock m1.etcd\/LOCK$/m);
  assert.equal(trace.match(/^close /gm)?.length, trace.match(/^(open|create) /gm)?.length);
  assert.equal((await openDatabase(host.disk, "copy/member/snap/db"))?.appliedIndex, lastIndex);
});
