/**
 * Tests continuous backup of one member on fakes. Clusters and crashes are covered by
 * `test/src/sim/models/backup/backup-simulation.ts`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AuthUserAddRequest,
  CompactionRequest,
  DeleteRangeRequest,
  etcdserverpb,
  PutRequest,
  RangeRequest,
  Request,
  RequestOp,
  TxnRequest,
  wrapInternalRequest,
} from "@etcd-ts/proto";
import { EntryType } from "@etcd-ts/raft";
import type { MemberOptions } from "../../member/index.ts";
import { put, text } from "../../member/testing/index.ts";
import { type Backend, buckets, ObjectStoreError } from "../../ports/index.ts";
import type { BackupOptions } from "../backup/index.ts";
import { withoutSecrets } from "../backup/index.ts";
import type { ObjectOperation } from "../backup/testing/index.ts";
import { FakeHost, MemoryArchive } from "../testing/index.ts";

const hourMs = 3_600_000;

/** Starts a member that backs up to `archive`. `destination.fault` decides which operations fail, or never return. */
async function fixture(
  backup: Partial<BackupOptions> = {},
  { archive = new MemoryArchive(), host = new FakeHost() } = {},
) {
  const destination = { fault: (_: ObjectOperation): Error | "hangs" | undefined => undefined };
  host.backup = () => {
    const store = archive.connect();
    store.intercept = async (operation, act) => {
      const fault = destination.fault(operation);
      if (fault === "hangs") await new Promise(() => {});
      if (fault instanceof Error) throw fault;
      return act();
    };
    return { store, intervalMs: 100, snapshotIntervalMs: hourMs, retentionMs: hourMs, ...backup };
  };
  const finish = (work: Promise<unknown>) => host.done((done) => void work.then(() => done(), done));
  const start = async (options: Partial<MemberOptions> = {}) => {
    const member = await host.start({ snapshotCount: 10, snapshotCatchupEntries: 1, ...options });
    await finish(member.published());
    const write = async (count: number) => {
      for (let i = 0; i < count; i++) await put(host, member, `key${member.store.currentRevision}`);
    };
    const settle = () =>
      host.until(
        () =>
          member.backupStatus()!.lagMs === 0 && member.backupStatus()!.newestRestorable?.index === member.appliedIndex,
      );
    return { member, write, settle, stop: () => finish(member.stop()) };
  };
  return { host, archive, destination, start };
}

const down = () => new ObjectStoreError("unavailable", "the destination is down");
const smallMemory = { recentLimits: { bytesMax: 1_000, stampsMax: 1_000 } };

test("every revision of a new cluster is restorable, even if the backup destination was down when the cluster started", async () => {
  const { archive, destination, start } = await fixture();
  destination.fault = down;
  const { member, write, settle } = await start();
  await write(20);
  assert.equal(member.backupStatus()!.error, "the destination is down");
  assert.ok(member.backupStatus()!.lagMs > 0);
  destination.fault = () => undefined;
  await settle();
  for (let toRevision = 1; toRevision <= 21; toRevision++) {
    assert.equal((await archive.restore({ toRevision })).state.store.keyCount, toRevision - 1);
  }
  await assert.rejects(archive.restore({ toRevision: 22 }), /does not reach revision 22.*--to-revision 21/);

  const syntax = { revision: (revision?: number) => `@${revision}`, indexNote: " (unused)" };
  await assert.rejects(archive.restore({ toRevision: 22, syntax }), /: pass @21$/);
});

test("a restore to a time includes the changes up to that time, also those to v2 keys", async () => {
  const { host, archive, start } = await fixture();
  const { member, write, settle } = await start();
  await write(3);
  await host.done((done) =>
    member.proposeV2(Request.create({ method: "PUT", path: "/1/a", val: "b" }), (error) => done(error)),
  );
  const toTimeMs = host.clock.wallMs();
  await host.pass(10);
  await write(3);
  await settle();
  const { state } = await archive.restore({ toTimeMs });
  assert.deepEqual([state.store.currentRevision, state.v2.peek("/1/a")?.value], [4, "b"]);
  await assert.rejects(
    archive.restore({ toTimeMs: toTimeMs - hourMs }),
    /before the oldest restorable point.*revision 1 /,
  );
});

test("entries that were dropped from the backup buffer during an outage are uploaded from the WAL", async () => {
  const { archive, destination, start } = await fixture(smallMemory);
  const { write, settle } = await start();
  await settle();
  destination.fault = down;
  await write(50);
  destination.fault = () => undefined;
  await settle();
  assert.equal(archive.names(".checkpoint").length, 1);
  assert.equal((await archive.restore({ toRevision: 10 })).state.store.keyCount, 9);
});

test("if the WAL was trimmed during an outage, the backup resumes with a new snapshot, and a restore into the gap fails", async () => {
  const { archive, destination, start } = await fixture(smallMemory);
  const { write, settle } = await start({ walTuning: { segmentSizeBytes: 1024, segmentsKept: 1 }, maxWals: 1 });
  await write(2);
  await settle();
  destination.fault = down;
  await write(100);
  destination.fault = () => undefined;
  await settle();
  assert.equal((await archive.restore()).state.store.keyCount, 102);
  await assert.rejects(archive.restore({ toRevision: 10 }), /gap before object .*--to-revision 3$/);
  await assert.rejects(archive.verify(), /nothing between revision 3 .* and revision 103 .*\n.* is revision 103 /);
});

test("a backup destination that never responds blocks neither writes nor the shutdown", async () => {
  const { destination, start } = await fixture();
  destination.fault = () => "hangs";
  const { member, write, stop } = await start();
  await write(30);
  assert.equal(member.store.keyCount, 30);
  await stop();
});

test("a graceful shutdown uploads the last changes, and a restart continues the timeline", async () => {
  const { archive, start } = await fixture({ intervalMs: hourMs });
  for (const keyCount of [15, 30]) {
    const { write, stop } = await start();
    await write(15);
    await stop();
    assert.equal((await archive.restore()).state.store.keyCount, keyCount);
  }
  assert.equal((await archive.timelines()).length, 1);
});

test("pruning keeps the whole retention window restorable, and always keeps the newest snapshot and segment", async () => {
  const { host, archive, start } = await fixture({ snapshotIntervalMs: 1_000, retentionMs: 3_000 });
  const { write, settle } = await start();
  for (let round = 0; round < 40; round++) await write(1).then(() => host.pass(200));
  await settle();
  await archive.restore({ toTimeMs: host.clock.wallMs() - 3_000 });
  await assert.rejects(archive.restore({ toRevision: 2 }), /before the oldest restorable point/);
  assert.ok((await archive.verify()).comparedCount >= 2);
  for (let round = 0; round < 100; round++) await host.pass(100);
  assert.deepEqual(
    [".checkpoint", ".part", ".segment"].map((suffix) => archive.names(suffix).length),
    [1, 1, 1],
  );
  assert.equal((await archive.restore()).state.store.keyCount, 40);
});

test("with unlimited retention, no archive object is deleted", async () => {
  const { host, archive, destination, start } = await fixture({
    snapshotIntervalMs: 500,
    retentionMs: Number.POSITIVE_INFINITY,
  });
  const deleted: string[] = [];
  destination.fault = ({ kind, name }) => void (kind === "delete" && deleted.push(name));
  const { write } = await start();
  for (let round = 0; round < 150; round++) await write(1).then(() => host.pass(1_100));
  assert.ok(archive.names(".heartbeat").length > 100 && archive.names(".checkpoint").length > 10);
  assert.deepEqual(deleted, []);
});

test("if the encryption key is removed, the backup fails until plaintext is explicitly allowed, even if the archive was emptied", async () => {
  const archive = new MemoryArchive();
  const host = new FakeHost();
  const run = async (backup: Partial<BackupOptions>) => {
    const { member, write, stop } = await (await fixture(backup, { archive, host })).start();
    await write(1);
    for (let round = 0; round < 20; round++) await host.pass(100);
    const { error } = member.backupStatus()!;
    await stop();
    return error;
  };
  archive.keys = ["key"];
  assert.equal(await run({}), undefined);
  archive.keys = [];
  archive.objects.clear();
  assert.match((await run({}))!, /has no --backup-key-file/);
  assert.deepEqual(archive.names(""), []);
  assert.equal(await run({ allowsPlaintext: true }), undefined);
  assert.equal(await run({}), undefined);
  assert.equal((await archive.restore()).state.store.keyCount, 4);
});

test("the parts of a failed snapshot are deleted, and the snapshot is retried", async () => {
  const { host, archive, destination, start } = await fixture({ snapshotIntervalMs: 500 });
  const { member, write, settle } = await start();
  await settle();
  destination.fault = ({ kind, name }) => (kind === "put" && name.endsWith(".checkpoint") ? down() : undefined);
  await write(1);
  await host.until(() => member.backupStatus()!.error !== undefined);
  await host.until(() => archive.names(".part").length === 1);
  destination.fault = () => undefined;
  await host.until(
    () => member.backupStatus()!.lastSnapshot!.revision === 2 && member.backupStatus()!.error === undefined,
  );
});

test("the backup rebuilds its archive after all objects in it are deleted", async () => {
  const { archive, start } = await fixture();
  const { write, settle } = await start();
  await write(5).then(settle);
  archive.objects.clear();
  await write(5).then(settle);
  assert.equal((await archive.restore()).state.store.keyCount, 10);
});

for (const history of ["another", "the same"]) {
  test(`overlapping segments with ${history} history ${history === "another" ? "cause a" : "need no"} new snapshot`, async () => {
    const { host, archive, start } = await fixture();
    const { member, write, settle } = await start();
    for (let round = 0; round < 3; round++) await write(2).then(settle);

    // Repeat the last segment but one under an earlier name, as the other side of a split would have uploaded it.
    const { timeline } = (await archive.timelines())[0]!;
    const segments = [];
    for await (const segment of timeline.segments(0)) segments.push(segment);
    const content = await timeline.read(segments.at(-2)!);
    const entries = content.entries.map((entry) => ({ ...entry, term: entry.term + Number(history === "another") }));
    await timeline.append({ ...content, entries }, 1);

    const endMs = host.clock.nowMs() + 12_000;
    await host.until(() => host.clock.nowMs() >= endMs);
    assert.equal(archive.names(".checkpoint").length, history === "another" ? 2 : 1);
    assert.equal((await archive.restore()).state.store.currentRevision, member.store.currentRevision);
  });
}

test("two clusters with the same ID write separate timelines, and a restore takes the first, with a warning", async () => {
  const first = await fixture();
  const host = new FakeHost();
  // Another time gives the second cluster its own request IDs.
  host.clock.advance(60_000);
  host.random.uint64();
  const second = await fixture({}, { archive: first.archive, host });
  const timelines: string[] = [];
  for (const [at, { start }] of [first, second].entries()) {
    const { member, write, settle } = await start();
    await write(at + 1).then(settle);
    timelines.push(member.backupStatus()!.timeline);
  }
  assert.equal((await first.archive.restore()).state.store.keyCount, 1);
  assert.match(first.archive.warnings.join(), /has writes that the default timeline lacks/);
  for (const [at, timeline] of timelines.entries())
    assert.equal((await first.archive.restore({ timeline })).state.store.keyCount, at + 1);
});

test("--force-new-cluster starts a new timeline, and earlier revisions are restored from its parent timeline", async () => {
  const { archive, start } = await fixture();
  const before = await start();
  await before.write(5).then(before.stop);
  const { write, settle } = await start({ forceNewCluster: true });
  await write(1).then(settle);
  const [parent, child] = await archive.timelines();
  assert.equal(child?.parent?.timeline, parent!.timeline.path);
  assert.equal((await archive.restore()).state.store.keyCount, 6);
  assert.equal((await archive.restore({ toRevision: 3 })).state.store.keyCount, 2);
});

test("if a segment is missing, restore and verify fail with an error that names the segment and the newest restorable point", async () => {
  const { archive, start } = await fixture();
  const { write, settle } = await start();
  for (let i = 0; i < 3; i++) await write(1).then(settle);
  const lost = archive.names(".segment").at(-2)!;
  archive.objects.delete(lost);
  const namesIt = ({ message }: Error) =>
    message.includes(`object ${lost} is missing`) && /restorable point .*revision 2 /.test(message);
  await assert.rejects(archive.restore(), namesIt);
  await assert.rejects(archive.verify(), namesIt);
});

test("a restore to a time after the last segment fails if a later snapshot shows that segments are missing", async () => {
  const { host, archive, start } = await fixture({ snapshotIntervalMs: 1_000 });
  const { write, settle } = await start();
  await write(1).then(settle);
  const kept = archive.names(".segment");
  await write(1).then(settle);
  const toTimeMs = host.clock.wallMs();
  await host.until(() => archive.names(".checkpoint").length === 2);
  for (const name of archive.names(".segment")) if (!kept.includes(name)) archive.objects.delete(name);
  await assert.rejects(archive.restore({ toTimeMs }), /no object in .*segments\/ holds entries .*--to-revision 2$/);
});

test("a restore applies the archived compactions, so the restored backend holds little history", async () => {
  const { host, archive, start } = await fixture();
  const { member, settle } = await start();
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 20; i++) await put(host, member, "key");
    const request = CompactionRequest.encode({ revision: member.store.currentRevision, physical: false });
    await host.done((done) => member.propose("compaction", request, (error) => done(error)));
    await settle();
  }
  const { backend } = (await archive.restore()).state;
  assert.ok(backend.slice(buckets.key, { start: new Uint8Array(0), limit: 100 }).length <= 21);
});

for (const source of ["changes", "snapshot"]) {
  test(`a restore can drop the history in its ${source}, and still applies transactions that read old revisions`, async () => {
    const { host, archive, start } = await fixture(source === "snapshot" ? { snapshotIntervalMs: 1_000 } : {});
    const { member, write, settle } = await start();
    const txn = (...operations: Partial<RequestOp>[]) => {
      const request = TxnRequest.encode(TxnRequest.create({ success: operations.map(RequestOp.create) }));
      return host.done((done) => member.propose("txn", request, (error) => done(error)));
    };
    const putOf = (key: string) => ({ requestPut: PutRequest.create({ key: text(key) }) });
    await write(2);
    for (let round = 0; round < 40; round++) {
      await txn(
        { requestRange: RangeRequest.create({ key: text("key1"), revision: 2 }) },
        putOf("same"),
        putOf(`t${round}`),
      );
      await txn({ requestDeleteRange: DeleteRangeRequest.create({ key: text(`t${round}`) }) });
      await settle();
    }
    await host.pass(2_000);
    const snapshot = (await archive.timelines())[0]!.checkpoints.at(-1)!;
    assert.equal(snapshot.revision, source === "snapshot" ? member.store.currentRevision : 1);
    const everything = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
    const recordsOf = ({ backend }: { backend: Backend }) =>
      backend.slice(buckets.key, { start: new Uint8Array(0), limit: 1_000 }).length;
    assert.equal(recordsOf((await archive.restore()).state), 122);
    const { state } = await archive.restore({}, 5);
    assert.ok(recordsOf(state) <= 3 + 2 * 5, `${recordsOf(state)} records`);
    assert.deepEqual(state.store.range(everything), member.store.range(everything));
    // Rebuild the index as a restart would: no deleted key may reappear.
    state.store.reload();
    assert.equal(state.store.keyCount, 3);
  });
}

test("in a restore that drops history only from the key index, a replayed compaction does not bring back a deleted key", async () => {
  const { host, archive, start } = await fixture();
  const { member, write, settle } = await start();
  const propose = (kind: "deleteRange" | "compaction", request: Uint8Array) =>
    host.done((done) => member.propose(kind, request, (error) => done(error)));
  await write(50);
  for (let i = 0; i < 10; i++) await put(host, member, "deleted");
  await settle();
  const dropped = (await archive.restore({}, 5)).state;
  assert.equal(dropped.backend.slice(buckets.key, { start: new Uint8Array(0), limit: 100 }).length, 60);
  const old = RangeRequest.create({ key: text("deleted"), revision: 55, countOnly: true });
  assert.notDeepEqual(dropped.store.range(old), member.store.range(old));

  await propose("deleteRange", DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: text("deleted") })));
  await write(1);
  await propose("compaction", CompactionRequest.encode({ revision: member.store.currentRevision, physical: false }));
  await settle();
  const { store } = (await archive.restore({}, 5)).state;
  store.reload();
  assert.equal(store.keyCount, 51);
});

test("a burst of writes is uploaded before the backup interval ends, instead of overflowing the backup buffer", async () => {
  const { start } = await fixture({ intervalMs: hourMs, recentLimits: { bytesMax: 2_000, stampsMax: 1_000 } });
  const { member, write } = await start();
  await write(100);
  assert.ok(member.backupStatus()!.newestRestorable!.revision > 50);
});

test("if a snapshot part is missing, a restore falls back to an older snapshot with a warning, and verify fails", async () => {
  const { host, archive, start } = await fixture({ snapshotIntervalMs: 1_000 });
  const { write, settle } = await start();
  await write(2);
  await host.until(() => archive.names(".checkpoint").length === 2);
  await write(1).then(settle);
  const lost = archive.names(".part").at(-1)!;
  archive.objects.delete(lost);
  assert.equal((await archive.restore()).state.store.keyCount, 3);
  assert.deepEqual(archive.warnings, [`object ${lost} is missing. An older snapshot was used instead`]);
  await assert.rejects(archive.verify(), /\.part is missing\nThe newest restorable point is revision 4 /);
});

test("verify fails if replaying the segments gives a different hash than the next snapshot has", async () => {
  const { host, archive, start } = await fixture({ snapshotIntervalMs: 1_000 });
  const { write } = await start();
  await write(1);
  await host.until(() => archive.names(".checkpoint").length === 2);
  const segment = Buffer.from(archive.objects.get(archive.names(".segment").at(-1)!)!.buffer);
  segment.write("KEY1", segment.lastIndexOf("key1"));
  await assert.rejects(archive.verify(), /\.checkpoint has hash \d+, but replaying the changes before it gives \d+/);
});

test("withoutSecrets() removes tokens from entries, and replaces plaintext passwords with hashes", async () => {
  const login = etcdserverpb.InternalAuthenticateRequest.encode({ name: "ann", password: "", simpleToken: "SECRET" });
  const user = AuthUserAddRequest.encode(AuthUserAddRequest.create({ name: "ann", password: "SECRET" }));
  const entries = [
    wrapInternalRequest({ headerId: 1n, field: "authenticate", raw: login }),
    wrapInternalRequest({ headerId: 2n, field: "authUserAdd", raw: user }),
  ].map((data, index) => ({ term: 1, index, type: EntryType.normal, data }));
  const cleaned = Buffer.concat((await withoutSecrets(entries, async () => "hash")).map(({ data }) => data));
  assert.deepEqual(
    [cleaned.includes("SECRET"), cleaned.includes(btoa("hash")), cleaned.includes(Buffer.from(text("ann")))],
    [false, true, true],
  );
});
