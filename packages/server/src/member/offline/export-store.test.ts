/** Verifies exports by importing them again: `import-database.ts` accepts a directory only if it is complete. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { entriesForRelease } from "../../state/apply/index.ts";
import { isFailure } from "../../state/mvcc/index.ts";
import { MemoryDisk } from "../../storage/backend/testing/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, baseOptions, put } from "../testing/index.ts";
import { type ExportedStore, type ExportOptions, exportStore } from "./export-store.ts";
import { restoreMember } from "./restore-member.ts";

const options: ExportOptions = { dataDir: "m1.etcd", walDir: undefined, dropsV2: false };
const database = "m1.etcd/member/snap/db";
const of34 = { version: "3.4.23", snapshotCount: 5, snapshotCatchupEntries: 1 };

function exported(host: BareHost, changes: Partial<ExportOptions> = {}): Promise<ExportedStore> {
  const { clock, disk, log } = host;
  const metrics = new RecordedMetrics();
  return exportStore(
    { clock, disk, log, metrics, extensions: [] },
    { options: { ...options, ...changes }, backend: host.openBackend() },
  );
}

async function putV2(host: BareHost, member: Member, key: string): Promise<void> {
  const request = Request.create({ method: "PUT", path: `/1/${key}`, val: key });
  await host.done((done) => member.proposeV2(request, done));
}

/**
 * Returns the member's state for comparison: the v3 hash and revision, the membership, and the v2 tree with its index.
 */
async function stateOf({ store, membership, v2 }: Member): Promise<unknown> {
  const hashed = await store.hashKv(0);
  assert.ok(!isFailure(hashed));
  const tree = v2.read({ path: "/1", recursive: true, sorted: true, nowMs: 0 }).event?.node;
  const { members, clusterVersion } = membership;
  return { hash: hashed.hash, revision: store.currentRevision, members, clusterVersion, tree, index: v2.index };
}

interface Left {
  readonly host: BareHost;
  readonly state: unknown;
}

/** Creates the directory of a member that was stopped, or was killed with its last writes only in the log. */
async function leave(started: Partial<MemberOptions>, { isKilled = false } = {}): Promise<Left> {
  const host = new BareHost();
  const first = await host.start(started);
  await host.done((done) => void first.published().then(() => done()));
  await host.until(() => first.membership.clusterVersion !== undefined);
  for (let at = 0; at < 7; at++) await put(host, first, `a${at}`);
  await first.stop();
  const member = await host.start(started);
  await host.done((done) => void member.published().then(() => done()));
  for (let at = 0; at < 3; at++) await put(host, member, `b${at}`);
  await putV2(host, member, "old");
  const state = await stateOf(member);
  if (isKilled) host.disk = host.disk.killProcess();
  else await member.stop();
  return { host, state };
}

for (const isKilled of [false, true]) {
  test(`a member that was ${isKilled ? "killed" : "stopped"} exports all its data, which is readable without its backend`, async () => {
    const { host, state } = await leave(of34, { isKilled });
    assert.deepEqual(await exported(host), { path: database, clusterVersion: "3.4.0", warnings: [] });
    host.store = new MemoryDisk();
    assert.deepEqual(await stateOf(await host.start(of34)), state);
  });
}

/** Returns a new host that has the given host's disk and store as they are after a power loss. */
function leftOf({ disk, store }: BareHost): BareHost {
  const copy = new BareHost();
  copy.disk = disk.cutPower();
  copy.store = store.copy();
  return copy;
}

test("an interrupted export leaves the member unchanged, and never leaves incomplete data that Go etcd would start from", async () => {
  const { host } = await leave(of34);
  await exported(host);
  const older = host.disk.contents(database);
  const member = await host.start(of34);
  await host.done((done) => void member.published().then(() => done()));
  await put(host, member, "later");
  const state = await stateOf(member);
  await member.stop();
  // Earlier releases left a database behind, which must not be mistaken for the new one.
  host.disk.place(database, older);

  let refusals = 0;
  for (let operation = 1, isDone = false; !isDone; operation++) {
    const trial = leftOf(host);
    trial.disk.cutPowerAt(trial.disk.operationCount + operation);
    isDone = (await Promise.race([exported(trial), trial.disk.whenOff])) !== undefined;
    const ours = leftOf(trial);
    const etcds = leftOf(trial);
    assert.deepEqual(await stateOf(await ours.start(of34)), state);
    etcds.store = new MemoryDisk();
    const found = await etcds.start(of34).then(stateOf, (error: Error) => error.message);
    if (!isDone && typeof found === "string") assert.match(found, /older than the WAL/, `operation ${++refusals}`);
    else assert.deepEqual(found, state);
  }
  assert.ok(refusals > 0);
});

test("exporting v2 keys to a release without v2 is refused with the advice to use --drop-v2, and leaves the member unchanged", async () => {
  const { host, state } = await leave({});
  await assert.rejects(exported(host), /contains v2 keys, which etcd 3\.7 does not support: .* --drop-v2/);
  assert.deepEqual(await stateOf(await host.start()), state);
});

test("entries after the store's index are exported in a form that the target release reads", async () => {
  const { host } = await leave({}, { isKilled: true });
  await exported(host, { dropsV2: true });
  const { disk, clock, log } = host;
  const deps = { disk, clock, log, metrics: new RecordedMetrics(), extensions: [] };
  const dir = "m1.etcd/member/wal";
  const snapshot = (await Wal.validSnapshots(deps, { dir })).at(-1)!;
  const { wal, entries } = await Wal.open(deps, { dir, snapshot });
  await wal.close();
  assert.ok(entries.length > 0);
  assert.equal(entriesForRelease(entries, "3.7.0"), entries);
});

test("an export is refused if the store is behind the compacted log", async () => {
  const { host } = await leave(of34);
  host.store = new MemoryDisk();
  await assert.rejects(exported(host), /the store is behind the WAL/);
});

test("an export fails with the advice to set --wal-dir if the data directory has no WAL", async () => {
  const { host } = await leave({ ...of34, walDir: "/fast/wal" });
  await assert.rejects(exported(host), /whose WAL is not in m1\.etcd\/member\/wal: set --wal-dir to its location/);
  assert.deepEqual(await exported(host, { walDir: "/fast/wal" }), {
    path: database,
    clusterVersion: "3.4.0",
    warnings: [],
  });
});

test("a directory that was restored can be exported before its first start", async () => {
  const host = new BareHost();
  const { clock, disk, log, openBackend } = host;
  const { name, initialCluster, initialClusterToken, advertisePeerUrls } = baseOptions;
  const bootstrap = { ...options, name, initialCluster, initialClusterToken, advertisePeerUrls, revisionBump: 7 };
  const ports = { clock, disk, log, openBackend, metrics: new RecordedMetrics(), extensions: [] };
  const { memberId } = await restoreMember(ports, bootstrap, (async function* () {})());
  await exported(host);
  host.store = new MemoryDisk();
  const member = await host.start();
  assert.deepEqual([member.memberId, member.store.currentRevision], [memberId, 7]);
});
