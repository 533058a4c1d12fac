import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { MemoryObjectStore, ScriptedArchive } from "../backup/testing/index.ts";
import { type BackupState, BackupWatch, type EmptyStartSource } from "./backup-watch.ts";
import { highestRevisionIn } from "./recovery-record.ts";

const ownUrl = "http://own";
const named = { kind: "named", digest: "x", isOwnBackup: false } as const;
const usedMark = { digest: "x", isInherited: false };

/** Returns a gate, and a function that examines it before and after the time of a watch. */
function gateOf({ store }: ScriptedArchive, source: EmptyStartSource) {
  const clock = new FakeClock();
  const watch = new BackupWatch(clock, { store }, source);
  const verdict = async () => {
    await watch.examine([[ownUrl]]);
    clock.advance(100_000);
    const state = await watch.examine([[ownUrl]]);
    return state.kind === "restorable" ? { kind: state.kind } : state;
  };
  return { watch, verdict };
}

function detailOf(state: BackupState): string {
  assert.equal(state.kind, "undecided");
  return (state as { detail: string }).detail;
}

function primaryOf({ store }: ScriptedArchive, timeline?: string): EmptyStartSource {
  return { kind: "primary", timeline, open: async () => new MemoryObjectStore(store.objects) };
}

async function archiveWithWrite() {
  const archive = new ScriptedArchive();
  const first = await archive.begin({ at: 0 });
  await archive.write(first, 1);
  return { archive, first };
}

test("later writes make the members wait with a command for each choice, until one has run", async () => {
  const { archive, first } = await archiveWithWrite();
  const moved = await archive.begin({ at: 10, parent: first, beside: first });
  await archive.write(moved, 20);
  const { verdict } = gateOf(archive, { kind: "backup" });

  const commands = detailOf(await verdict()).match(/(?<=")etcdutl[^"]+/g);
  const commandFor = (path: string) => `etcdutl snapshot set-default 'memory://archive' --timeline ${path}`;
  assert.deepEqual(commands, [commandFor(moved.path), commandFor(first.path)]);

  await archive.choose(moved);
  assert.deepEqual(await verdict(), { kind: "restorable" });
});

test("another default is not mistaken for a cluster that writes", async () => {
  const { archive, first } = await archiveWithWrite();
  const drill = await archive.begin({ at: 10, parent: first, beside: first });
  const { watch, verdict } = gateOf(archive, { kind: "backup" });
  assert.equal((await watch.examine([[ownUrl]])).kind, "watched");

  await archive.choose(drill);
  assert.deepEqual(await verdict(), { kind: "restorable" });
});

test("restore.url is a choice until its cluster has taken writes, and again once it has changed", async () => {
  const { archive, first } = await archiveWithWrite();
  const { watch, verdict } = gateOf(archive, named);
  assert.deepEqual(await verdict(), { kind: "restorable" });
  assert.deepEqual(watch.allowed, { from: "named", knownRevision: 2, isRepeated: false });

  const restored = await archive.begin({ at: 10, parent: first, restoredBy: usedMark });
  await verdict();
  assert.deepEqual(watch.allowed, { from: "named", knownRevision: 2, isRepeated: true });

  await archive.write(restored, 11);
  assert.match(detailOf(await verdict()), /remove restore\.url.*--bump-revision=1000000002 /);
  assert.deepEqual(await gateOf(archive, { ...named, digest: "y" }).verdict(), { kind: "restorable" });
});

test("restore.url stays spent on a later timeline, and on one that has not been made the default", async () => {
  const { archive, first } = await archiveWithWrite();
  const moved = await archive.begin({ at: 10, parent: first, beside: first, restoredBy: usedMark });
  await archive.write(moved, 20);
  detailOf(await gateOf(archive, named).verdict());

  await archive.choose(moved);
  await archive.begin({ at: 30, parent: moved, reason: "key change", restoredBy: { digest: "x", isInherited: true } });
  detailOf(await gateOf(archive, named).verdict());
});

test("a spent restore.url that names the cluster's own backup leaves no choice", async () => {
  const { archive, first } = await archiveWithWrite();
  await archive.write(await archive.begin({ at: 10, parent: first, restoredBy: usedMark }), 11);
  const { watch, verdict } = gateOf(archive, { ...named, isOwnBackup: true });
  assert.deepEqual([await verdict(), watch.allowed], [{ kind: "restorable" }, { from: "backup" }]);
});

test("a named source waits while the cluster's own backup is unreachable", async () => {
  const { archive } = await archiveWithWrite();
  archive.store.intercept = () => Promise.reject(new Error("no route"));
  assert.deepEqual(await gateOf(archive, named).verdict(), { kind: "unreachable", detail: "no route" });
});

test("--replica-of is spent once the cluster has been promoted, until the primary continues from it", async () => {
  const { archive: primary, first } = await archiveWithWrite();
  const own = new ScriptedArchive();
  const { verdict } = gateOf(own, primaryOf(primary));
  assert.deepEqual(await verdict(), { kind: "empty" });

  const promoted = await own.begin({ at: 10, parent: first, reason: "promotion" }, primary);
  await primary.runUntil(first, { at: 20 });
  assert.match(detailOf(await verdict()), /remove --replica-of/);

  await primary.choose(await primary.begin({ at: 30, parent: promoted, reason: "promotion" }, own));
  assert.deepEqual(await verdict(), { kind: "empty" });
});

test("--replica-of stays spent when the timeline of the promotion has been pruned", async () => {
  const { archive: primary } = await archiveWithWrite();
  const own = new ScriptedArchive();
  await own.begin({ at: 1.5, reason: "key change" });
  detailOf(await gateOf(own, primaryOf(primary)).verdict());
});

test("an unknown --replica-timeline gets advice about that flag, because a server has no --timeline", async () => {
  const { archive } = await archiveWithWrite();
  const state = await gateOf(archive, primaryOf(archive, "missing")).verdict();
  assert.match("detail" in state ? state.detail : "", /no timeline "missing"\. Choose one with --replica-timeline:/);
});

test("in a shared backup, a promoted cluster does not become its own replica, but the old primary may", async () => {
  for (const [peerUrl, kind] of [
    [ownUrl, "undecided"],
    ["http://other-site", "empty"],
  ] as const) {
    const { archive, first } = await archiveWithWrite();
    await archive.write(await archive.begin({ at: 10, parent: first, reason: "promotion", peerUrl }), 11);
    assert.equal((await gateOf(archive, primaryOf(archive)).verdict()).kind, kind);
  }
});

test("each restore that has uploaded nothing counts as having raised the revision", async () => {
  const { archive, first } = await archiveWithWrite();
  for (const at of [10, 20]) await archive.begin({ at, parent: first, hasSnapshot: false });
  assert.equal(highestRevisionIn(await archive.timelines()), 2_000_000_002);
});
