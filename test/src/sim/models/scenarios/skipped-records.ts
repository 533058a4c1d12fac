/**
 * Tests that a cluster keeps its old witnesses although members of release 1.1 neither write nor apply their records.
 */
import assert from "node:assert/strict";
import { witnessUrl } from "../../cluster/shared-storage.ts";
import type { Machine } from "../operations/machine.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { copyOn, countOld } from "./witness-site.ts";

/** Makes running members treat old witnesses as release 1.1 does, until they restart. */
function actAsOldRelease(machines: readonly Machine[]): void {
  for (const { member } of machines) {
    member!.membership.applyOldWitness = () => {};
    member!.cluster.witness!.changeOld = async () => undefined;
  }
}

/** Starts a stopped machine, and waits until it has caught up from the log, or from a snapshot of `leader`. */
async function catchUpBy(
  site: RecoverySite,
  source: "log" | "snapshot",
  { leader, follower }: { readonly leader: Machine; readonly follower: Machine },
): Promise<void> {
  if (source === "snapshot") for (let count = 0; count < 100; count++) await site.put(leader, "filler");
  site.log.length = 0;

  const { appliedIndex } = leader.member!;
  follower.start();
  await site.until(() => (follower.member?.appliedIndex ?? 0) >= appliedIndex);
  await site.pass(1_000);
  assert.equal(
    site.log.some((line) => line.includes("applied snapshot")),
    source === "snapshot",
  );
}

for (const source of ["log", "snapshot"] as const) {
  test(`a member that was down while release 1.1 changed the witness has all old witnesses after catching up by ${source}`, async (seed) => {
    const cluster = await RecoverySite.start(seed, { hasWitness: true });
    const { site, leader, follower, second } = cluster;
    actAsOldRelease([leader, second]);
    await site.finish(follower.member!.witness.set(witnessUrl));
    await site.pass(1_000);

    follower.stop();
    await site.finish(leader.member!.witness.remove());
    await catchUpBy(site, source, cluster);
    assert.deepEqual([leader, follower].map(countOld), [0, 2]);
  });

  test(`a member that was down during witness forget does not bring the witness back by ${source}`, async (seed) => {
    const cluster = await RecoverySite.start(seed, { hasWitness: true });
    const { site, leader, follower } = cluster;
    const { witness } = leader.member!;
    const recorded = await site.finish(witness.set(witnessUrl));
    await site.pass(1_000);

    follower.stop();
    const current = await site.finish(witness.set(witnessUrl));
    for (const former of [recorded, current]) await site.finish(witness.forget(former!.folder));
    await catchUpBy(site, source, cluster);

    await site.pass(45_000);
    assert.deepEqual(site.world.machines.map(countOld), [0, 0, 0]);
  });
}

test("a drill does not record the witness of the original", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { hasWitness: true });
  const drill = copyOn(site, follower.volume.copy());
  await site.recover(drill, { isDrill: true });
  await site.startAlone(drill);

  assert.equal(countOld(drill), 0);
});
