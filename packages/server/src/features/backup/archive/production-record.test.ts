import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedArchive } from "../testing/index.ts";
import { newestHeartbeat, type TimelineHeader, writeHeartbeat } from "./heartbeat.ts";
import { whyUndecided } from "./open-choice.ts";
import { nextRecord, recordFor, standingOf } from "./production.ts";
import { listRecords, writeRecord } from "./production-record.ts";
import { deleteTimeline } from "./prune-timeline.ts";
import type { Timeline } from "./timeline.ts";

/** Returns production, and a copy that was restored beside it. */
async function withCopy() {
  const archive = new ScriptedArchive();
  const old = await archive.begin({ at: 1 });
  await archive.write(old, 2);
  const copy = await archive.begin({ at: 10, parent: old, beside: old });

  const standings = async () => (await archive.timelines()).map((one, _, all) => standingOf(one, all));
  const deleteRecords = async () => {
    for (const { name } of await listRecords(archive.store)) await archive.store.delete(name);
  };
  return { archive, old, copy, standings, deleteRecords };
}

test("two records with the highest number leave no default, until set-default writes the next", async () => {
  const { archive, copy, standings } = await withCopy();
  const all = await archive.timelines();
  for (const one of all) await writeRecord(archive.store, recordFor(one, all, { origin: "set-default" }), []);
  assert.deepEqual(await standings(), ["undecided", "undecided"]);

  await archive.choose(copy);
  assert.deepEqual(await standings(), ["superseded", "default"]);
});

test("set-default records only the peer URLs at which the chosen cluster runs now", async () => {
  const { archive, old } = await withCopy();
  await writeHeartbeat(old, { ...(await newestHeartbeat(old))!, peerUrls: ["http://moved"] });
  await archive.choose(old);
  assert.deepEqual((await archive.overviewOf(old)).record?.peerUrls, ["http://moved"]);
});

test("a damaged record still names the default, and no longer gives writes up", async () => {
  const { archive, copy, standings } = await withCopy();
  await archive.choose(copy);
  assert.equal(whyUndecided(await archive.timelines(), { peerUrls: [] }), undefined);

  await archive.store.put((await listRecords(archive.store))[0]!.name, new Uint8Array([1]));
  assert.deepEqual(await standings(), ["superseded", "default"]);
  assert.match(whyUndecided(await archive.timelines(), { peerUrls: [] })!, /has later writes/);
});

test("a default whose objects were deleted is still the default", async () => {
  const { old, standings } = await withCopy();
  await deleteTimeline(old);
  assert.deepEqual(await standings(), ["default", "side branch"]);
});

test("only the cluster that has held a deleted record writes it again", async () => {
  const { archive, deleteRecords } = await withCopy();
  await deleteRecords();

  const all = await archive.timelines();
  const next = all.map((one, at) => {
    return nextRecord({ own: { ...one, heldNumber: Number(at === 0) }, all, mandate: {}, isSilent: () => true });
  });
  assert.deepEqual(
    next.map((record) => typeof record === "object" && record.number),
    [2, false],
  );
});

test("without a record, the marks of earlier releases name the default, or none", async () => {
  const { old, copy, standings, deleteRecords } = await withCopy();
  await deleteRecords();
  const mark = async (timeline: Timeline, marks: Partial<TimelineHeader>) => {
    const last = (await newestHeartbeat(timeline))!;
    await writeHeartbeat(timeline, { ...last, header: { ...last.header, needsRecord: false, ...marks } });
  };

  await mark(old, {});
  assert.deepEqual(await standings(), ["default", "side branch"]);
  await mark(copy, {});
  assert.deepEqual(await standings(), ["undecided", "undecided"]);
  await mark(copy, { supersedes: [{ timeline: old.path, beat: 99, index: 2 }] });
  assert.deepEqual(await standings(), ["superseded", "default"]);
  await mark(old, { outlived: [copy.path] });
  assert.deepEqual(await standings(), ["default", "side branch"]);
  await mark(copy, { choice: { number: 1, over: [old.path] } });
  assert.deepEqual(await standings(), ["superseded", "default"]);
});
