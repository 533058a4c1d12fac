/** Tests restore, verify and the uploader on a timeline to which both sides of a split cluster have uploaded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry } from "@etcd-ts/raft";
import { put } from "../../member/testing/index.ts";
import {
  type ArchivePoint,
  checkpointName,
  HeartbeatWatcher,
  pruneTimeline,
  type SegmentInfo,
  type Stamp,
  Timeline,
  writeCheckpoint,
} from "../backup/archive/index.ts";
import { FakeHost, MemoryArchive } from "../testing/index.ts";

const hourMs = 3_600_000;

/** An archive that records the operations on its segments. */
class CountingArchive extends MemoryArchive {
  operations: string[] = [];
  /** If set, the parts of snapshots are uploaded only after this promise has resolved. */
  partsHeld: Promise<void> | undefined;

  override connect() {
    const store = super.connect();
    store.intercept = async ({ kind, name }, act) => {
      if (name.includes("/segments/")) this.operations.push(kind);
      if (kind === "put" && name.endsWith(".part")) await this.partsHeld;
      return act();
    };
    return store;
  }
}

async function fixture() {
  const host = new FakeHost();
  const archive = new CountingArchive();
  host.backup = () => ({ store: archive.connect(), intervalMs: 100, snapshotIntervalMs: hourMs, retentionMs: hourMs });
  const member = await host.start();
  await host.done((done) => void member.published().then(() => done(), done));
  const settle = () => host.until(() => member.backupStatus()!.newestRestorable?.index === member.appliedIndex);
  await settle();
  const timeline = new Timeline(archive.connect(), (await archive.timelines())[0]!.timeline.path);

  /** Writes `count` segments of one entry each, and returns the last. */
  async function write(count = 1): Promise<SegmentInfo> {
    for (let i = 0; i < count; i++) await put(host, member, `key${member.appliedIndex}`).then(settle);
    return (await timeline.lastSegment(0))!;
  }

  /**
   * Uploads the entries from `first` to `last` again as one segment. Those from `split` up to before `rejoin` get
   * another term.
   */
  async function repeat(range: { first: number; last: number; split: number; rejoin?: number }): Promise<SegmentInfo> {
    const { first, last, split, rejoin = last + 1 } = range;
    const isOther = ({ index }: Entry) => split <= index && index < rejoin;
    const entries: Entry[] = [];
    const stamps: Stamp[] = [];
    for await (const run of timeline.entriesAfter({ index: first - 1 })) {
      if (run.segment.index > last) break;
      entries.push(...run.entries.map((entry) => ({ ...entry, term: entry.term + Number(isOther(entry)) })));
      stamps.push(...run.stamps.map((stamp) => ({ ...stamp, timeMs: stamp.timeMs - 1 })));
    }
    return await timeline.append({ previous: undefined, entries, stamps }, stamps.at(-1)!.revision);
  }

  /** Uploads a snapshot of the other side at a point, with none of this side's keys. Returns its name. */
  async function uploadOtherSnapshot(point: ArchivePoint): Promise<string> {
    const [empty] = await timeline.checkpoints();
    const name = checkpointName(timeline.path, point);
    const manifest = await timeline.manifest(empty!);
    await writeCheckpoint(timeline.store, { ...manifest, fingerprint: "99", name, content: timeline.content(empty!) });
    return name;
  }

  /** Lets the uploader list the timeline twice, and returns the number of snapshots afterwards. */
  async function idle(): Promise<number> {
    const endMs = host.clock.nowMs() + 25_000;
    await host.until(() => host.clock.nowMs() >= endMs);
    return archive.names(".checkpoint").length;
  }

  /**
   * Returns the message with which a restore fails, and the indexes that it suggests. Checks that each can be restored.
   */
  async function refused(target = {}): Promise<{ message: string; indexes: number[] }> {
    const { message } = await archive.restore(target).then(
      () => assert.fail("the restore succeeded"),
      (error: Error) => error,
    );
    assert.doesNotMatch(message, /--to-revision/);

    const indexes: number[] = [];
    for (const [, path, index] of message.matchAll(/--timeline (\S+) --to-index (\d+)/g))
      indexes.push((await archive.restore({ timeline: path, toIndex: Number(index) })).point.index);
    return { message, indexes };
  }

  return { host, member, archive, timeline, write, repeat, uploadOtherSnapshot, idle, refused };
}

test("a restore into a split fails, and names both objects and the points on either side", async () => {
  const { archive, write, repeat, idle, refused } = await fixture();
  const own = await write(2);
  const end = await write(2);
  const other = await repeat({ first: own.index, last: own.index, split: own.index });

  for (const target of [{ toIndex: own.index }, { toRevision: own.revision }, { toTimeMs: own.timeMs }, {}]) {
    const { message, indexes } = await refused(target);
    assert.ok(message.includes(own.name) && message.includes(other.name), message);
    assert.deepEqual(indexes, [own.index - 1]);
  }

  assert.equal(await idle(), 2);
  assert.deepEqual((await refused({ toIndex: own.index })).indexes, [own.index - 1, end.index + 1]);
  const { index } = await write();
  archive.warnings.length = 0;
  assert.equal((await archive.restore()).point.index, index);
  assert.match(archive.warnings.join(), new RegExp(`was split after index ${own.index - 1}`));
});

test("a restore warns of a recent split, even if several snapshots follow it", async () => {
  const { archive, write, repeat, idle } = await fixture();
  const { index } = await write(2);
  await write();
  await repeat({ first: index, last: index, split: index });
  await idle();

  // A deleted segment makes the uploader write one more snapshot.
  const deleted = await write();
  await write();
  archive.objects.delete(deleted.name);
  assert.equal(await idle(), 3);

  await archive.restore();
  assert.match(archive.warnings.join(), /was split after index/);
});

test("a long segment that is listed after the target counts, but only from its first differing entry", async () => {
  const { archive, write, repeat, refused } = await fixture();
  const { index: first } = await write();
  const { index: last } = await write(30);
  await repeat({ first, last, split: first + 2 });

  assert.equal((await archive.restore({ toIndex: first + 1 })).point.index, first + 1);
  assert.deepEqual((await refused({ toIndex: first + 2 })).indexes, [first + 1]);
});

test("the uploader finds a conflict between segments that are not neighbors in the listing", async () => {
  const { archive, write, repeat, idle } = await fixture();
  const { index: first } = await write();
  const { index: last } = await write(3);
  await repeat({ first, last: last - 1, split: first, rejoin: first + 1 });

  assert.equal(await idle(), 2);
  assert.equal((await archive.restore()).point.index, last + 1);
});

test("a snapshot that a segment disputes is not restored, and the uploader replaces it once", async () => {
  const { archive, timeline, write, repeat, idle, refused } = await fixture();
  const { index: earlier } = await write(2);
  await repeat({ first: earlier - 1, last: earlier - 1, split: 0 });
  assert.equal(await idle(), 2);

  const { index } = (await timeline.checkpoints()).at(-1)!;
  const { index: last } = await write(2);
  const other = await repeat({ first: index, last: index, split: index });
  const { message, indexes } = await refused();
  await assert.rejects(archive.restore({ syntax: { indexNote: " (note)" } }), { message: `${message} (note)` });
  assert.ok(message.includes(other.name), message);
  assert.deepEqual(indexes, [earlier - 2]);

  assert.equal(await idle(), 3);
  assert.equal((await archive.restore()).point.index, last + 1);
});

test("an idle cluster moves past a conflict at its last entry, so that one new snapshot is enough", async () => {
  const { archive, write, repeat, idle } = await fixture();
  const { index } = await write(2);
  // The longer segment is listed first, so the uploader still finds its own history at the end of the timeline.
  await repeat({ first: index - 1, last: index, split: index + 1 });
  await repeat({ first: index, last: index, split: index });
  assert.equal(await idle(), 2);
  assert.equal((await archive.restore()).point.index, index + 1);

  await write();
  assert.equal(await idle(), 2);
  assert.equal((await archive.restore()).point.index, index + 2);
});

test("an idle cluster writes few heartbeats after a split, even if its new snapshot was slow", async () => {
  const { archive, write, repeat, idle } = await fixture();
  const { index } = await write(2);
  await write();
  await repeat({ first: index, last: index, split: index });

  let release = () => {};
  archive.partsHeld = new Promise((resolve) => {
    release = resolve;
  });
  await idle();
  release();
  await idle();

  const newestNumber = async () => (await archive.timelines())[0]!.heartbeat!.number;
  const before = await newestNumber();
  await idle();
  assert.ok((await newestNumber()) - before < 10);
  await archive.restore();
});

for (const laterCount of [0, 2]) {
  test(`the other side's snapshot is refused, then replaced and passed over (${laterCount} later changes)`, async () => {
    const { member, archive, write, uploadOtherSnapshot, idle, refused } = await fixture();
    const point = await write(2);
    const other = await uploadOtherSnapshot(point);
    await write(laterCount);
    const restoredKeys = async (target = {}) => (await archive.restore(target)).state.store.keyCount;

    assert.ok((await refused()).message.includes(`object ${other} and object`));
    await assert.rejects(archive.verify(), /checkpoint and object .* belong to different histories/);

    assert.equal(await idle(), 3);
    assert.equal(await restoredKeys(), 2 + laterCount);
    assert.deepEqual([archive.warnings, member.backupStatus()!.error], [[], undefined]);

    assert.equal(await restoredKeys({ toIndex: point.index }), 2);
    assert.ok(archive.warnings.pop()?.includes(`object ${other} and object`));
  });
}

test("retention keeps the snapshot before a disputed one", async () => {
  const { archive, timeline, write, uploadOtherSnapshot } = await fixture();
  await uploadOtherSnapshot(await write(2));

  const window = { nowMs: 1e15, retentionMs: 1, snapshotIntervalMs: 1, knownForMs: () => 1e9, failedCheckpoints: [] };
  await pruneTimeline(timeline, window);
  assert.equal(archive.names(".checkpoint").length, 2);
});

for (const aheadBy of [0, 5]) {
  test(`a last uploader whose segments never arrived leaves the split open (heartbeat ${aheadBy} ahead)`, async () => {
    const { host, archive, timeline, write, repeat, uploadOtherSnapshot, refused } = await fixture();
    const own = await write(2);
    const heartbeats = new HeartbeatWatcher(timeline, host.clock);
    await heartbeats.poll();

    const applied = { index: own.index + aheadBy, fingerprint: "98" };
    const complete = { index: own.index - 2, timeMs: own.timeMs };
    await heartbeats.write({ ...heartbeats.newest!, applied, complete });
    if (aheadBy > 0) {
      await repeat({ first: own.index - 1, last: own.index - 1, split: own.index - 1 });
      await uploadOtherSnapshot({ ...own, index: own.index + 1 });
    }

    assert.deepEqual((await refused()).indexes, [complete.index]);
    await assert.rejects(archive.verify(), /different histories/);
  });
}

test("a snapshot beyond the last uploader's end is not restored if a split precedes it", async () => {
  const { archive, write, repeat, uploadOtherSnapshot, refused } = await fixture();
  const own = await write(2);
  await repeat({ first: own.index, last: own.index, split: own.index });
  await uploadOtherSnapshot({ ...own, index: own.index + 5 });

  assert.deepEqual((await refused()).indexes, [own.index - 1]);
  await assert.rejects(archive.verify(), /checkpoint may belong to either/);
});

test("the uploader leaves a timeline whose newest snapshot is ahead of the cluster", async () => {
  const { member, timeline, write, uploadOtherSnapshot, idle } = await fixture();
  const own = await write(2);
  await uploadOtherSnapshot({ ...own, index: own.index + 50 });

  await idle();
  assert.notEqual(member.backupStatus()!.timeline, timeline.path);
  assert.notEqual(member.backupStatus()!.error, undefined);
});

test("a new uploader notices within a few intervals what its predecessor still uploads", async () => {
  const { host, member: first, archive, write, repeat } = await fixture();
  const { index } = await write(2);
  await host.done((done) => void first.stop().then(() => done(), done));
  const member = await host.start();
  await host.done((done) => void member.published().then(() => done(), done));
  await host.until(() => member.backupStatus()!.isUploading && member.backupStatus()!.error === undefined);

  await repeat({ first: index, last: index, split: index });
  const uploadedMs = host.clock.nowMs();
  await host.until(() => archive.names(".checkpoint").length === 2);
  assert.ok(host.clock.nowMs() - uploadedMs < 1_000);
});

test("a restore that finds a diverged segment with nothing to compare suggests only the snapshot", async () => {
  const { archive, write, repeat, refused } = await fixture();
  const own = await write(2);
  await write();
  await repeat({ first: own.index, last: own.index, split: own.index });
  archive.objects.delete(own.name);

  for (const target of [{}, { toRevision: own.revision }]) {
    const { message, indexes } = await refused(target);
    assert.match(message, /has diverged/);
    assert.deepEqual(indexes, [0]);
  }
});

test("equal and damaged overlaps do not fail a restore or verify", async () => {
  const { archive, write, repeat } = await fixture();
  const { index: first } = await write();
  const { index: last } = await write(3);
  await repeat({ first, last: first + 1, split: last });
  const damaged = await repeat({ first: first + 1, last, split: first });
  archive.objects.set(damaged.name, new Uint8Array(1));

  assert.equal((await archive.restore()).point.index, last);
  assert.equal((await archive.verify()).newest.index, last);
  assert.deepEqual(archive.warnings, []);
});

test("a restore of a timeline without overlaps downloads each segment once, apart from those at the heartbeat", async () => {
  const { archive, write } = await fixture();
  await write(3);
  archive.operations = [];
  await archive.restore();
  assert.ok(archive.operations.filter((kind) => kind === "get").length <= archive.names(".segment").length + 2);
});

test("verify reports a split although the replay follows the cluster's own segments", async () => {
  const { archive, write, repeat, idle } = await fixture();
  const own = await write(2);
  const end = await write(3);
  await repeat({ first: own.index, last: own.index + 1, split: own.index });

  const failure = (revision: number) =>
    new RegExp(`different histories: nothing after index ${own.index - 1} .*\nThe newest .* revision ${revision} `);
  await assert.rejects(archive.verify(), failure(own.revision - 1));
  await idle();
  await assert.rejects(archive.verify(), failure(end.revision));
});
