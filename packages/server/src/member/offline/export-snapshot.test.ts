// Verifies the snapshots of stopped members by restoring them.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { BoltFile } from "@etcd-ts/bbolt";
import { noBytes } from "@etcd-ts/raft";
import { openSha256, RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { readDatabase } from "../../storage/bolt/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, baseOptions, countOf, put } from "../testing/index.ts";
import { exportSnapshot } from "./export-snapshot.ts";
import { restoreMember } from "./restore-member.ts";

const path = "out/snapshot.db";

function portsOf({ clock, random, disk, log, openBackend }: BareHost) {
  return {
    clock,
    random,
    disk,
    log,
    openBackend,
    metrics: new RecordedMetrics(),
    extensions: [],
    openDigest: openSha256,
  };
}

/** Returns a host whose member was killed. Its store has one key, and a second one is only in its WAL. */
async function crashed(options: Partial<MemberOptions> = {}): Promise<BareHost> {
  const host = new BareHost();
  const first = await host.start(options);
  await put(host, first, "stored");
  await first.stop();

  await put(host, await host.start(), "logged");
  host.disk = host.disk.killProcess();
  await host.disk.mkdir("out");
  return host;
}

function exported(host: BareHost, skipsWal = false): Promise<number> {
  const ports = { ...portsOf(host), openBackend: () => new MemoryBackend() };
  return exportSnapshot(ports, { options: { ...baseOptions, path, skipsWal }, backend: host.openBackend() });
}

async function keysInSnapshot({ disk }: BareHost): Promise<number> {
  const host = new BareHost();
  const file = await disk.open(path, "read");
  await restoreMember(portsOf(host), { ...baseOptions, revisionBump: 0 }, readDatabase(await BoltFile.open(file), []));
  await file.close();
  return countOf(await host.start());
}

test("the snapshot of a crashed member has the writes that are only in its WAL, and the member can still start", async () => {
  for (const snapshotCount of [1, 1000]) {
    const host = await crashed({ snapshotCount });
    assert.equal(await exported(host), 2);

    assert.equal(await keysInSnapshot(host), 2);
    assert.equal(countOf(await host.start()), 2);
  }
});

test("the snapshot is durable, ends with its SHA-256, and leaves no other file", async () => {
  const host = await crashed();
  await host.disk.syncDirectory(".");
  await exported(host);
  const disk = host.disk.cutPower({ survival: "none" });

  const bytes = disk.contents(path);
  assert.deepEqual([...bytes.slice(-32)], [...createHash("sha256").update(bytes.slice(0, -32)).digest()]);
  assert.deepEqual(await disk.readdir("out"), ["snapshot.db"]);
});

test("a directory without its WAL is refused, unless the WAL is skipped or the directory is a journal's cache", async () => {
  const host = await crashed();
  await host.disk.remove("m1.etcd/member/wal");
  await assert.rejects(
    exported(host),
    /m1.etcd\/member\/store belongs to a member whose WAL is not in m1.etcd\/member\/wal/,
  );

  assert.deepEqual([await exported(host, true), await keysInSnapshot(host)], [0, 1]);
  host.disk.place("m1.etcd/member/journal", noBytes);
  assert.equal(await exported(host), 0);
});

test("a store that is behind the newest snapshot of its log is refused", async () => {
  const host = await crashed({ snapshotCount: 1 });
  host.store = new MemoryDisk();
  await assert.rejects(exported(host), /stopped while it was installing a snapshot: start it once/);
});

test("a snapshot that cannot be written leaves no file", async () => {
  const host = await crashed();
  host.disk = host.disk.killProcess({
    fault: (operation) => (operation.kind === "sync" && operation.path.startsWith("out/") ? "ENOSPC" : undefined),
  });

  await assert.rejects(exported(host), { code: "ENOSPC" });
  assert.deepEqual(await host.disk.readdir("out"), []);
});

test("an export closes its file and every view of the store", async (t) => {
  const host = await crashed();
  const closed: string[] = [];
  host.disk = host.disk.killProcess({
    fault: (operation) => void (operation.kind === "close" && closed.push(operation.path)),
  });
  const backend = host.openBackend();
  const view = backend.view();
  const close = t.mock.fn();
  t.mock.method(backend, "view", () => ({ ...view, close }));
  await exportSnapshot(portsOf(host), { options: { ...baseOptions, path, skipsWal: true }, backend });

  assert.deepEqual([closed, close.mock.callCount()], [[`${path}.part`], 1]);
});
