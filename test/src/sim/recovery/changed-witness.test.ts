/** Tests that a cluster still finds the fence in a witness that an operator has replaced or removed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatId } from "@etcd-ts/server/testing";
import type { Machine } from "../operations/machine.ts";
import { witnessUrl } from "../operations/shared-storage.ts";
import { RecoverySite } from "./recovery-site.ts";
import { allWait, copyOn, keepData, outdatedImage, pair, partitionedSites, problemsAt } from "./witness-site.ts";

/** Makes the current witness of a machine's cluster unreadable, and returns the function that restores it. */
function hideWitness(site: RecoverySite, { member }: Machine): () => void {
  return site.world.storage.hide(`etcd-witness-${formatId(member!.membership.witness!.id)}/record`);
}

function countOld({ member }: Machine): number {
  return member!.membership.oldWitnesses.length;
}

for (const change of ["set", "remove"]) {
  for (const moment of ["before", "after"]) {
    test(`old members that ${change} their witness ${moment} a recovery behind a partition still find its fence`, async () => {
      const { site, leader, survivor, majority } = await partitionedSites();
      const { cutOff } = site.world.storage;
      await site.put(leader, "new");
      const { witness } = leader.member!;
      const changeWitness = () => site.finish(change === "set" ? witness.set(witnessUrl) : witness.remove());
      const record = `etcd-witness-${formatId(leader.member!.membership.witness!.id)}/record`;

      if (moment === "before") await changeWitness();
      else for (const { host } of majority) cutOff.add(host);
      await site.recover(survivor, { acceptsLoss: true });
      await site.startAlone(survivor);

      if (moment === "after") {
        const restore = site.world.storage.hide(record);
        cutOff.clear();
        await changeWitness();
        restore();
      }
      await allWait(site, majority);
    });
  }
}

test("a recovery on an image from before an orderly witness set is refused, or else stops the running cluster", async () => {
  const { site, leader, follower } = await RecoverySite.start(pair);
  const copy = copyOn(site, await outdatedImage(site, follower));
  await site.finish(leader.member!.witness.set(witnessUrl));
  site.isolate(copy);

  assert.match((await site.recover(copy)).plan!.refusal!, /running/);
  await site.recover(copy, { acceptsLoss: true });
  await site.startAlone(copy);
  assert.deepEqual([leader.process?.waiting?.code, follower.process?.waiting?.code], ["fenced", "fenced"]);

  // The witness now decides between two histories, so its loss matters.
  await keepData([leader, follower]);
  await allWait(site, [copy], "abandoned");
  await site.put(leader, "kept");
  site.world.storage.cutOff.add(leader.host);
  assert.match(await problemsAt(site, leader), /cannot read the old witness/);
});

test("a recovery on an image from before an orderly witness remove is refused, or else stops the running cluster", async () => {
  const { site, leader, follower } = await RecoverySite.start(pair);
  const copy = copyOn(site, await outdatedImage(site, follower));
  await site.finish(leader.member!.witness.remove());
  site.isolate(copy);

  assert.match((await site.recover(copy)).plan!.refusal!, /running/);
  await site.recover(copy, { acceptsLoss: true });
  await site.startAlone(copy);
  assert.deepEqual([leader.process?.waiting?.code, follower.process?.waiting?.code], ["fenced", "fenced"]);
});

test("doctor warns of an unreadable replaced witness only while a voter that has missed the change is away", async () => {
  const { site, leader, follower } = await RecoverySite.start({ hasWitness: true });
  hideWitness(site, leader);
  site.isolate(follower);
  await site.finish(leader.member!.witness.set(witnessUrl));
  await site.pass(10_000);
  assert.match(await problemsAt(site, leader), /cannot read the old witness.*etcdctl witness forget/);

  site.isolate();
  await site.pass(60_000);
  assert.equal(countOld(follower), 1);
  assert.equal(await problemsAt(site, leader), "");
});

for (const role of ["leader", "follower"] as const) {
  test(`a ${role} that has skipped the entry of an old witness, as release 1.1 does, gets it from the others`, async (t) => {
    const cluster = await RecoverySite.start({ hasWitness: true });
    const { site, second } = cluster;
    const skipping = t.mock.method(cluster[role].member!.membership, "applyOldWitness", () => {});
    await site.finish(second.member!.witness.set(witnessUrl));
    skipping.mock.restore();
    assert.equal(countOld(cluster[role]), 0);

    await site.until(() => countOld(cluster[role]) === 1);
  });
}

test("a member that is slow to apply witness forget does not bring the old witness back", async () => {
  const { site, leader, follower } = await RecoverySite.start({ hasWitness: true });
  const { witness } = leader.member!;
  await site.finish(witness.set(witnessUrl));
  await site.pass(1_000);

  follower.volume.hang();
  await site.finish(witness.forget(witness.oldWitnesses[0]!.folder));
  await site.pass(45_000);
  follower.volume.resume();
  await site.pass(45_000);
  assert.deepEqual(site.world.machines.map(countOld), [0, 0, 0]);
});
