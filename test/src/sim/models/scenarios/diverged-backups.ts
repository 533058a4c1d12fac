/** Tests that a cluster whose history has left that of its backup does not continue the backup's timeline. */

import assert from "node:assert/strict";
import { RangeRequest } from "@etcd-ts/proto";
import { isArchiveDamage, isFailure, type MemoryArchive, makeDefault } from "@etcd-ts/server/testing";
import { Machine } from "../operations/machine.ts";
import { historyOf, keyOf, requestOf } from "../operations/operations-world.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

/** Resolves with the number of keys below a prefix at the end of each timeline. */
async function restoredCounts({ world }: RecoverySite, prefix: string): Promise<number[]> {
  const { archive } = world.storage;
  const key = new TextEncoder().encode(prefix);
  const request = RangeRequest.create({ key, rangeEnd: Uint8Array.of(...key, 255), countOnly: true });

  const counts: number[] = [];
  for (const { timeline } of await archive.timelines()) {
    const replay = await archive.restore({ timeline: timeline.path });
    const result = replay.state.store.range(request);
    assert.ok(!isFailure(result));
    counts.push(result.count);
    replay.close();
  }
  return counts;
}

for (const laterCount of [0, 1, 12]) {
  for (const heartbeat of ["before", "after"]) {
    test(`a reverted machine with ${laterCount} new writes leaves a timeline whose last heartbeat is from ${heartbeat} the lost writes`, async (seed) => {
      const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
      const { storage } = site.world;
      const image = leader.volume.copy();
      for (let count = 0; count < 3; count++) await site.put(leader, `lost/${count}`);
      await site.pass(heartbeat === "before" ? 2_000 : 70_000);

      storage.cutOff.add(leader.host);
      leader.replaceVolume(image);
      await site.startAll();
      for (let count = 0; count < laterCount; count++) await site.put(leader, `later/${count}`);
      storage.heal();
      await site.pass(15_000);

      assert.deepEqual(await restoredCounts(site, "lost/"), [3, 0]);
      assert.deepEqual(await restoredCounts(site, "later/"), [0, laterCount]);
    });
  }
}

/** Makes a machine apply the write with this number, without waiting for it. */
function send({ member }: Machine, write: number): void {
  member?.propose("put", requestOf(write), () => {});
}

/** Lets a clone of a single member run beside it, while both take writes: even ones and odd ones. */
async function twins(seed: number) {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true, joins: false });
  const { world } = site;
  await site.finish(leader.shutDown());
  const { name, peerUrl } = leader;
  const flags = () => [...leader.flags(), `--initial-advertise-peer-urls=${peerUrl}`];
  const clone = new Machine(world, { name, host: world.newHost(), flags });
  clone.volume = leader.volume.copy();

  leader.start();
  // Request IDs tell histories apart, and derive from the millisecond of the start.
  await site.pass(world.pick([1, 10, 20, 50]));
  clone.start();
  for (let write = 0; write < 24; write += 2) {
    await site.pass(world.pick([50, 300, 1_000]));
    send(leader, write);
    if (!world.oneIn(3)) send(clone, write + 1);
  }
  return { site, leader, clone };
}

/** Resolves with the writes that a restore has, and with none if it is refused. */
async function restoredHistory(archive: MemoryArchive, target: Parameters<MemoryArchive["restore"]>[0]) {
  const replay = await archive.restore(target).catch((error: unknown) => {
    if (!isArchiveDamage(error)) throw error;
  });
  const history = replay === undefined ? [] : historyOf(replay.state);
  replay?.close();
  return history;
}

for (const ending of ["go on", "lose power"]) {
  test(`no restore mixes the writes of two copies of a member that share a backup, and then ${ending}`, async (seed) => {
    const { site, leader, clone } = await twins(seed);
    const { archive } = site.world.storage;
    await site.pass(ending === "go on" ? 20_000 : 1_000);
    const histories = [leader, clone].flatMap(({ member }) => (member === undefined ? [] : [historyOf(member)]));
    for (const machine of [leader, clone]) machine.stop({ isPowerCut: true });

    const reached = new Set<number | undefined>();
    for (const { timeline, end } of await archive.timelines()) {
      for (let toIndex = 1; toIndex <= end.index; toIndex++) {
        const restored = await restoredHistory(archive, { timeline: timeline.path, toIndex });
        assert.ok(
          histories.some((history) => restored.every((write, at) => history[at] === write)),
          `entry ${toIndex} of ${timeline.path} restores ${restored.map(keyOf)}`,
        );
        reached.add(restored.at(-1));
      }
    }

    // The copy that keeps the timeline may not be restorable before its next snapshot.
    if (ending === "go on") assert.ok(histories.some((history) => reached.has(history.at(-1))));
  });
}

test("a restore of the copy that has left a shared timeline has no write of the other from after the branch point", async (seed) => {
  const { site, leader, clone } = await twins(seed);
  const { archive } = site.world.storage;
  await site.pass(10_000);
  const endMs = site.world.clock.wallMs();
  for (const machine of [leader, clone]) machine.stop();

  const fork = (await archive.timelines()).find(({ heartbeat }) => heartbeat?.header.reason === "fork");
  if (fork === undefined) return;
  await makeDefault(archive.connect(), fork.timeline.path);
  const own = await restoredHistory(archive, {});
  const shared = await restoredHistory(archive, { timeline: fork.parent!.timeline, toIndex: fork.parent!.index });

  for (let step = 0; step < 150; step++) {
    for (const target of [{ toTimeMs: endMs - 10_000 - 100 * step }, { toRevision: 1 + (step % 15) }]) {
      const restored = await restoredHistory(archive, target);
      assert.ok([own, shared].some((history) => restored.every((write, at) => history[at] === write)));
    }
  }
});
