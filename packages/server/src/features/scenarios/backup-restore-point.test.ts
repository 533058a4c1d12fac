/** Tests which point a restore reaches, with wrong clocks and during pruning. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DeleteRangeRequest, Request } from "@etcd-ts/proto";
import { put, text } from "../../member/testing/index.ts";
import { FakeHost, MemoryArchive } from "../testing/index.ts";

const hourMs = 3_600_000;

/** An archive that calls `beforeGet` when a reader downloads an object. */
class WatchedArchive extends MemoryArchive {
  beforeGet = (_name: string) => {};

  override connect() {
    const store = super.connect();
    store.intercept = async ({ kind, name }, act) => {
      if (kind === "get") this.beforeGet(name);
      return act();
    };
    return store;
  }
}

async function fixture(snapshotIntervalMs = 100 * hourMs) {
  const host = new FakeHost();
  const archive = new WatchedArchive();
  const clock = { offsetMs: 0 };
  const trueMs = host.clock.wallMs.bind(host.clock);
  host.clock.wallMs = () => trueMs() + clock.offsetMs;
  host.backup = () => ({ store: archive.connect(), intervalMs: 100, snapshotIntervalMs, retentionMs: 100 * hourMs });
  const member = await host.start();
  await host.done((done) => void member.published().then(() => done(), done));
  const settle = () => host.until(() => member.backupStatus()!.newestRestorable?.index === member.appliedIndex);
  await settle();
  return {
    host,
    archive,
    clock,
    member,
    trueMs,
    settle,
    /** Writes a key, and returns a time between this write and the next, without the clock's offset. */
    async write() {
      await host.pass(10);
      await put(host, member, `key${member.store.currentRevision}`);
      await host.pass(10);
      return trueMs();
    },
    writeV2: (path: string) =>
      host.done((done) => member.proposeV2(Request.create({ method: "PUT", path, val: "v" }), (error) => done(error))),
  };
}

test("a restore to a revision gives the last state with that revision, and a restore to an index gives exactly that state", async () => {
  const { host, archive, member, write, writeV2, settle } = await fixture();
  await write();
  const toIndex = member.appliedIndex;
  const nothing = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: text("none") }));
  await host.done((done) => member.propose("deleteRange", nothing, (error) => done(error)));
  await writeV2("/1/at2").then(write);
  await writeV2("/1/at3").then(settle);
  const restored = async (target: object) => {
    const { store, v2 } = (await archive.restore(target)).state;
    return [store.currentRevision, ...["/1/at2", "/1/at3"].filter((path) => v2.peek(path) !== undefined)];
  };
  assert.deepEqual(await restored({ toRevision: 3 }), [3, "/1/at2", "/1/at3"]);
  assert.deepEqual(await restored({ toRevision: 2 }), [2, "/1/at2"]);
  assert.deepEqual(await restored({ toIndex }), [2]);
  assert.deepEqual(archive.warnings, []);
  await assert.rejects(restored({ toIndex: 999 }), /does not reach index 999/);
});

test("a restore to the last revision before a missing segment succeeds with a warning", async () => {
  const { archive, write, settle } = await fixture();
  for (let i = 0; i < 3; i++) await write().then(settle);
  archive.objects.delete(archive.names(".segment").at(-2)!);
  assert.equal((await archive.restore({ toRevision: 2 })).point.revision, 2);
  assert.match(archive.warnings.join(), /is missing.* at revision 2, if any, are left out/);
});

test("a restore to a time after the end of the archive gives the newest point with a warning", async () => {
  const { archive, write, settle } = await fixture();
  const toTimeMs = await write();
  await write().then(settle);
  await archive.restore({ toTimeMs });
  assert.deepEqual(archive.warnings, []);
  assert.equal((await archive.restore({ toTimeMs: toTimeMs + hourMs })).point.revision, 3);
  assert.match(archive.warnings.join(), /known to be complete only up to/);
});

test("verify fails if the newest objects are missing", async () => {
  const { host, archive, member, write, settle } = await fixture();
  await write().then(settle);
  await host.done((done) => void member.stop().then(() => done(), done));
  archive.objects.delete(archive.names(".segment").at(-1)!);

  await assert.rejects(archive.verify(), /newest objects .* are missing/);
});

for (const offsetMs of [hourMs, -hourMs]) {
  for (const span of ["part of a segment", "segments", "snapshots"]) {
    test(`a clock that is ${offsetMs > 0 ? "ahead" : "behind"} for the duration of ${span} affects only restores to times in that period`, async () => {
      const { host, archive, clock, write, settle } = await fixture(span === "snapshots" ? 500 : undefined);
      const before = await write();
      await write();
      clock.offsetMs = offsetMs;
      const during = await write();
      if (span !== "part of a segment") await settle().then(() => host.pass(1_500));
      await write();
      clock.offsetMs = 0;
      const after = await write();
      await write().then(settle);
      assert.equal((await archive.restore({ toTimeMs: before })).point.revision, 2);
      assert.equal((await archive.restore({ toTimeMs: after })).point.revision, 6);
      assert.deepEqual(archive.warnings, []);
      await archive.restore({ toTimeMs: during });
      assert.match(archive.warnings.join(), /a clock was about \d+ s (ahead|behind) between revisions 3 and 5/);
    });
  }
}

/**
 * Returns an archive that is pruned when an object with this suffix is first read.
 * At that moment a second checkpoint appears, and the objects that it supersedes are deleted.
 */
async function prunedAt(suffix: string): Promise<WatchedArchive> {
  const { host, archive, write, settle } = await fixture(1_000);
  await write().then(settle);
  await write().then(settle);
  const old = new Map(archive.objects);
  const lastOld = archive.names(".segment").at(-1)!;
  await host.until(() => archive.names(".checkpoint").length === 2);
  await write().then(settle);
  const isExpired = (name: string) => old.has(name) && name !== lastOld && /\.(checkpoint|part|segment)$/.test(name);
  const kept = [...archive.objects].filter(([name]) => !isExpired(name));
  const replace = (objects: Iterable<[string, Uint8Array]>) => {
    archive.objects.clear();
    for (const [name, bytes] of objects) archive.objects.set(name, bytes);
  };
  replace(old);
  archive.beforeGet = (name) => name.endsWith(suffix) && replace(kept);
  return archive;
}

for (const suffix of [".checkpoint", ".part", ".segment"]) {
  test(`restore and verify continue from a newer snapshot if retention deletes the ${suffix} file that they are reading`, async () => {
    const restored = await prunedAt(suffix);
    const verified = await prunedAt(suffix);
    const expired = await prunedAt(suffix);
    assert.equal((await restored.restore()).state.store.keyCount, 3);
    const { oldest, newest } = await verified.verify();
    assert.deepEqual([oldest.revision, newest.revision], [3, 4]);
    assert.deepEqual([...restored.warnings, ...verified.warnings], []);
    await assert.rejects(expired.restore({ toRevision: 2 }), /before the oldest restorable point/);
  });
}
