/** Tests a start on Go etcd's data directory: a WAL, snapshot files, and a bbolt database instead of a backend. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest, Request } from "@etcd-ts/proto";
import type { Backend, BackendPair } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import { isFailure, writeApplied } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { writeDatabase } from "../../storage/bolt/index.ts";
import type { Member } from "../member.ts";
import { BareHost, countOf, put } from "../testing/bare-host.ts";

const snapshots = "m1.etcd/member/snap";
const early = { snapshotCount: 10, snapshotCatchupEntries: 1 };

/** Returns the backend's content as an etcd database file. */
function databaseOf(store: MemoryDisk, storageVersion?: string): Uint8Array {
  const content = { view: new MemoryBackend({ disk: store }).view(), storageVersion, extensionPrefixes: [] };
  const measure = writeDatabase(content);
  let measured = measure.next();
  while (measured.done !== true) measured = measure.next();
  const layout = measured.value;
  const file = new Uint8Array(layout.sizeBytes);
  for (const _ of writeDatabase(content, { layout, write: (bytes, position) => file.set(bytes, position) }));
  return file;
}

async function write(host: BareHost, member: Member, name: string): Promise<void> {
  for (let at = 0; at < 4; at++) {
    await put(host, member, `${name}${at}`);
    const request = Request.create({ method: "POST", path: `/1/${name}`, val: `${at}` });
    await host.done((done) => member.proposeV2(request, done));
  }
}

/**
 * Returns the state that clients can see: the hash of the v3 keys, the leases, the members, and the v2 tree with its
 * index.
 */
async function stateOf({ store, lessor, membership, v2 }: Member): Promise<unknown> {
  const hashed = await store.hashKv(0);
  assert.ok(!isFailure(hashed));
  const tree = v2.read({ path: "/1", recursive: true, sorted: true, nowMs: 0 }).event?.node;
  return { hash: hashed.hash, leases: lessor.leases(), members: membership.members, tree, index: v2.index };
}

interface Left {
  readonly host: BareHost;
  /** The database file as of the middle of the log. `end` is the database file as of the last entry. */
  readonly middle: Uint8Array;
  readonly end: Uint8Array;
  readonly state: unknown;
}

/** Creates a data directory as Go etcd would leave it, with a WAL but without an etcd-ts backend. */
async function leave(options = {}): Promise<Left> {
  const host = new BareHost();
  const first = await host.start(options);
  await host.done((done) => void first.published().then(() => done()));
  const grant = LeaseGrantRequest.encode({ id: 7n, ttl: 600 });
  await host.done((done) => first.propose("leaseGrant", grant, done));
  await write(host, first, "a");
  await first.stop();
  const middle = databaseOf(host.store);
  const second = await host.start(options);
  await write(host, second, "b");
  const state = await stateOf(second);
  await second.stop();
  const end = databaseOf(host.store, "3.6.0");
  host.store = new MemoryDisk();
  return { host, middle, end, state };
}

for (const [name, options] of [
  ["a log from its beginning", {}],
  ["a log that begins at a snapshot", early],
] as const) {
  test(`importing ${name} and an up-to-date database applies each entry once, to v3 keys and to the v2 tree`, async () => {
    const { host, end, state } = await leave(options);
    host.disk.place(`${snapshots}/db`, end);
    const member = await host.start();
    assert.deepEqual(await stateOf(member), state);
    await put(host, member, "c");
    await member.stop();
    assert.equal(countOf(await host.start()), 9);
    assert.equal(await host.disk.stat(`${snapshots}/db`), undefined);
  });
}

test("an imported database that is behind the WAL catches up by replaying the WAL", async () => {
  const { host, middle, state } = await leave();
  host.disk.place(`${snapshots}/db`, middle);
  assert.deepEqual(await stateOf(await host.start()), state);
});

test("a Go member that crashed while installing a snapshot is imported from that snapshot's database", async () => {
  const { host, end, state } = await leave(early);
  const names = await host.disk.readdir(snapshots);
  const index = names
    .filter((name) => name.endsWith(".snap"))
    .sort()
    [names.length - 1]!.slice(17, 33);
  host.disk.place(`${snapshots}/db`, databaseOf(new MemoryDisk()));
  host.disk.place(`${snapshots}/${index}.snap.db`, end);
  assert.deepEqual(await stateOf(await host.start()), state);
});

test("an etcd-ts store that is older than the last snapshot is replaced by importing Go etcd's database", async () => {
  const { host, end, state } = await leave(early);
  const before = new MemoryBackend({ disk: host.store });
  writeApplied(before, { index: 3, term: 1 });
  before.put("key", new Uint8Array(17), new Uint8Array(0));
  await before.commit();
  host.disk.place(`${snapshots}/db`, end);
  assert.deepEqual(await stateOf(await host.start()), state);
});

/** A backend that simulates a crash before or after its nth commit() or replace(). `step` is n, counted from 0. */
class LostBackend extends MemoryBackend {
  #steps = 0;
  readonly #lost: { readonly step: number; readonly isDone: boolean };

  constructor(disk: MemoryDisk, lost: { readonly step: number; readonly isDone: boolean }) {
    super({ disk });
    this.#lost = lost;
  }

  override commit(): Promise<void> {
    return this.#step(() => super.commit());
  }

  override replace(content: AsyncIterable<BackendPair>): Promise<void> {
    return this.#step(() => super.replace(content));
  }

  async #step(run: () => Promise<void>): Promise<void> {
    const isLost = this.#steps++ === this.#lost.step;
    if (!isLost || this.#lost.isDone) await run();
    if (isLost) throw new Error("the process ended");
  }
}

for (const step of [0, 1, 2]) {
  for (const isDone of [false, true]) {
    test(`an import that crashes ${isDone ? "after" : "before"} step ${step} is completed by the next start`, async () => {
      const { host, end, state } = await leave(early);
      host.disk.place(`${snapshots}/db`, end);
      const { openBackend } = host;
      host.openBackend = (): Backend => new LostBackend(host.store, { step, isDone });
      await assert.rejects(host.begin(), /the process ended/);
      host.openBackend = openBackend;
      assert.deepEqual(await stateOf(await host.start()), state);
    });
  }
}

test("a database that cannot be imported completely is refused with the reason, and does not affect a later import", async () => {
  const { host, end, state } = await leave();
  const path = `${snapshots}/db`;
  host.disk.place(path, end);
  await assert.rejects(host.begin({ version: "3.5.0" }), /db has storage version 3\.6\.0, but this server supports/);
  // Corrupt the end of the file, whose pages hold keys.
  const damaged = end.slice().fill(0xff, end.length - 4096);
  host.disk.place(path, damaged);
  await assert.rejects(host.begin(), /snap\/db is damaged: bbolt file, offset/);
  host.disk.place(path, end);
  assert.deepEqual(await stateOf(await host.start()), state);
});

test("a data directory with a database but no WAL is refused instead of being treated as empty", async () => {
  const { end } = await leave();
  const host = new BareHost();
  host.disk.place(`${snapshots}/db`, end);
  await assert.rejects(host.begin(), /belongs to a member whose WAL is not in m1\.etcd\/member\/wal: .*--wal-dir/);
});

test("a database to which nothing was applied does not keep a member without a WAL from bootstrapping", async () => {
  const host = new BareHost();
  host.disk.place(`${snapshots}/db`, databaseOf(new MemoryDisk()));
  assert.equal(countOf(await host.start()), 0);
});

test("a database that an earlier release left after its import is removed at the next start", async () => {
  const { host, middle, end, state } = await leave();
  host.disk.place(`${snapshots}/db`, end);
  await (await host.start()).stop();
  host.disk.place(`${snapshots}/db`, middle);
  assert.deepEqual(await stateOf(await host.start()), state);
  assert.equal(await host.disk.stat(`${snapshots}/db`), undefined);
});

test("a database that is ahead of the log belongs to another member, and is moved aside instead of removed", async () => {
  const { end } = await leave();
  const host = new BareHost();
  await (await host.start()).stop();
  host.disk.place(`${snapshots}/db`, end);
  assert.equal(countOf(await host.start()), 0);
  assert.deepEqual(await host.disk.readdir(snapshots), ["db.ignored"]);
});

test("a Go etcd database that is newer than the etcd-ts store replaces that store", async () => {
  const { host, end, state } = await leave();
  const before = new MemoryBackend({ disk: host.store });
  writeApplied(before, { index: 7, term: 2 });
  await before.commit();
  host.disk.place(`${snapshots}/db`, end);
  assert.deepEqual(await stateOf(await host.start()), state);
});

/** A store that takes a hundred times the space of its content. */
class WastefulBackend extends MemoryBackend {
  override get sizeBytes(): number {
    return 100 * super.sizeBytes;
  }

  override get sizeInUseBytes(): number {
    return this.sizeBytes;
  }
}

test("the store's extra size after an import does not count against the quota, also after a restart, but later writes do", async () => {
  const { host, end } = await leave();
  host.disk.place(`${snapshots}/db`, end);
  host.openBackend = () => new WastefulBackend({ disk: host.store });
  const options = { quotaBackendBytes: end.length + 1000 };
  const first = await host.start(options);
  assert.ok(first.sizes.sizeBytes > options.quotaBackendBytes);
  assert.ok(first.admits(500));
  await first.stop();
  const second = await host.start(options);
  assert.ok(second.admits(500));
  await put(host, second, "k".repeat(500));
  await second.stop();
  assert.ok(!(await host.start(options)).admits(500));
});

test("an import is logged, and a database that is ahead of the WAL is refused", async () => {
  const { host, end } = await leave();
  const path = `${snapshots}/db`;
  const log = new RecordedLog();
  host.log = log;
  host.disk.place(path, end);
  await host.begin();
  const { "applied-index": appliedIndex } = log.take(/starting local member/)[0]![1]!;
  assert.deepEqual(log.take(/: import/), [
    ["info: importing the bbolt database of Go etcd", { path, "consistent-index": appliedIndex }],
    ["info: imported the database", { path }],
  ]);

  const other = new BareHost();
  await (await other.start()).stop();
  other.store = new MemoryDisk();
  other.disk.place(path, end);
  await assert.rejects(other.begin(), /db is at applied index \d+ but the WAL ends at \d+: log segments are missing/);
});
