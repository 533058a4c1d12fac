// Tests the directories on which a member refuses to start, and what it logs about those on which it does start.
import assert from "node:assert/strict";
import { test } from "node:test";
import { noBytes } from "@etcd-ts/raft";
import { RecordedLog } from "../../ports/testing/index.ts";
import { formatId, parseInitialCluster, type ReadonlyMember } from "../../state/membership/index.ts";
import { MemoryDisk } from "../../storage/backend/testing/index.ts";
import { BareHost, put } from "../testing/index.ts";
import { emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { findPlace } from "./find-place.ts";
import { checkStoreBehindLog } from "./open-storage.ts";

const snap = "m1.etcd/member/snap";

/** Returns a host whose member has applied three entries and has stopped. */
async function stopped() {
  const host = new BareHost();
  const member = await host.start();
  await put(host, member, "a");
  await member.stop();

  const log = new RecordedLog();
  host.log = log;
  return { host, member, log };
}

test("the store must end within the log, or at the snapshot that the log begins with", () => {
  const check = (appliedIndex: number) => () => checkStoreBehindLog(raftLogOf([emptyEntry]), appliedIndex, "store");

  assert.throws(check(9), {
    name: "StoreCorruptionError",
    message: /the store ends at entry 9 but the WAL begins at 11/,
  });
  assert.doesNotThrow(check(10));
  assert.doesNotThrow(check(11));
  assert.throws(check(12), /the store holds entry 12 but the log ends at 11: log segments are missing/);
});

test("a member does not bootstrap on the cache of a journal", async () => {
  const host = new BareHost();
  host.disk.place("m1.etcd/member/journal", noBytes);
  await assert.rejects(host.begin(), /m1.etcd is the cache of a journal: start with --journal-url.*etcdutl export/);
});

test("a member does not bootstrap on a store without a WAL, and says whether the WAL is lost or was never written", async () => {
  const { host } = await stopped();
  await host.disk.remove("m1.etcd/member/wal");
  await host.disk.mkdir("m1.etcd/member/store");
  await assert.rejects(host.begin(), /whose WAL is not in m1.etcd\/member\/wal: set --wal-dir .* restore again/);

  host.store = new MemoryDisk();
  await assert.rejects(host.begin(), /so a restore was interrupted: remove m1.etcd\/member and restore again/);
});

test("a start logs the member's identity and indexes, and a warning if others can read its directory", async (t) => {
  const { host, member, log } = await stopped();
  const stat = host.disk.stat.bind(host.disk);
  t.mock.method(host.disk, "stat", (path: string) =>
    path === "m1.etcd" ? { kind: "directory", openMode: "drwxr-xr-x" } : stat(path),
  );
  await host.begin();

  const ids = { "local-member-id": formatId(member.memberId), "cluster-id": formatId(member.clusterId) };
  const indexes = { "applied-index": member.appliedIndex, "last-index": member.appliedIndex };
  assert.deepEqual(log.take(/starting local member/), [["info: starting local member", { ...ids, ...indexes }]]);
  assert.match(
    String(log.take(/check file permission/)[0]?.[1]?.["error"]),
    /"m1.etcd" .* is "drwxr-xr-x". The recommended/,
  );
});

test("a start removes Go etcd's databases and their temporary files, and nothing else", async () => {
  const { host, log } = await stopped();
  const stale = ["0000000000000abc.snap.db", "db", "db.tmp", "db.tmp.12", "tmp34"];
  const others = ["abc.snap.db", "db.ignored", "db.tmp.x", "my.db", "tmp"];
  for (const name of [...stale, ...others]) host.disk.place(`${snap}/${name}`, noBytes);
  await host.begin();

  assert.deepEqual(await host.disk.readdir(snap), others);
  assert.deepEqual(
    log.take(/^warn/).map(([text, fields]) => /removed the superseded database/.test(text) && fields?.["path"]),
    stale.map((name) => `${snap}/${name}`),
  );
});

test("a stale database that cannot be removed is reported, and does not prevent the start", async () => {
  const { host, log } = await stopped();
  host.disk.place(`${snap}/db.tmp`, noBytes);
  host.disk = host.disk.killProcess({ fault: ({ kind }) => (kind === "remove" ? "EACCES" : undefined) });
  await host.start();

  assert.equal(log.take(/^error: failed to remove a stale database/)[0]?.[1]?.["path"], `${snap}/db.tmp`);
});

test("--force-new-cluster on an empty directory is ignored with a warning", async () => {
  const host = new BareHost();
  const log = new RecordedLog();
  host.log = log;
  await host.start({ forceNewCluster: true });

  assert.deepEqual(log.takeTexts(/force/), ["warn: --force-new-cluster is ignored: the data directory is empty"]);
});

test("the initial corruption check runs only if it is enabled, and neither on a first nor on a forced start", async () => {
  const { host, log } = await stopped();
  const checks = async (on: BareHost, options: Parameters<BareHost["start"]>[0]) => {
    on.log = log;
    await (await on.start(options)).stop();
    return log.take(/starting initial corruption check/).length;
  };

  assert.equal(await checks(host, { initialCorruptCheck: true }), 1);
  assert.equal(await checks(host, {}), 0);
  assert.equal(await checks(host, { initialCorruptCheck: true, forceNewCluster: true }), 0);
  assert.equal(await checks(new BareHost(), { initialCorruptCheck: true }), 0);
});

test("a joining member does not take the place of a member that has a name or client URLs", () => {
  const cluster = parseInitialCluster("m1=http://m1:2380");
  assert.ok(cluster.ok);
  const isFree = (fields: Partial<ReadonlyMember>) =>
    findPlace([{ clusterId: 1n, members: [memberOf(1n, fields)] }], { name: "m1", cluster: cluster.value }).ok;

  assert.deepEqual([{ name: "", clientUrls: [] }, { name: "" }, { clientUrls: [] }].map(isFree), [true, false, false]);
});

test("a new member starts below a directory that it may not open, but not below one whose fsync fails", async () => {
  const start = (code: "EACCES" | "EIO") => {
    const host = new BareHost();
    host.disk = host.disk.killProcess({
      fault: ({ kind, path }) => (kind === "syncdir" && path === "/" ? code : undefined),
    });
    return host.start({ dataDir: "/srv/m1.etcd" });
  };

  await start("EACCES");
  await assert.rejects(start("EIO"), { code: "EIO" });
});
