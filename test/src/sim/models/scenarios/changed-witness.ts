/** Tests that a cluster still finds the fence in a witness that an operator has replaced or removed. */
import assert from "node:assert/strict";
import { formatId } from "@etcd-ts/server/testing";
import { witnessUrl } from "../../cluster/shared-storage.ts";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import {
  allWait,
  copyOn,
  countOld,
  keepData,
  outdatedImage,
  pair,
  partitionedSites,
  problemsAt,
} from "./witness-site.ts";

/** Makes the current witness of a machine's cluster unreadable, and returns the function that restores it. */
function hideWitness(site: RecoverySite, { member }: Machine): () => void {
  return site.world.storage.hide(`etcd-witness-${formatId(member!.membership.witness!.id)}/record`);
}

for (const change of ["set", "remove"]) {
  for (const moment of ["before", "after"]) {
    test(`old members that ${change} their witness ${moment} a recovery behind a partition still find its fence`, async (seed) => {
      const { site, leader, survivor, majority } = await partitionedSites(seed);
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

test("a recovery on an image from before an orderly witness set is refused, or else stops the running cluster", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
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

test("a recovery on an image from before an orderly witness remove is refused, or else stops the running cluster", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const copy = copyOn(site, await outdatedImage(site, follower));
  await site.finish(leader.member!.witness.remove());
  site.isolate(copy);

  assert.match((await site.recover(copy)).plan!.refusal!, /running/);
  await site.recover(copy, { acceptsLoss: true });
  await site.startAlone(copy);
  assert.deepEqual([leader.process?.waiting?.code, follower.process?.waiting?.code], ["fenced", "fenced"]);
});

for (const words of [["set", witnessUrl], ["remove"]]) {
  test(`after an orderly witness ${words[0]}, doctor warns of a deleted folder until its command is run`, async (seed) => {
    const { site, leader } = await RecoverySite.start(seed, { hasWitness: true });
    const terminal = new Terminal(site.world);
    const folder = `etcd-witness-${formatId(leader.member!.membership.witness!.id)}`;
    const { output } = await terminal.etcdctlAt([leader], ["witness", ...words]);
    assert.match(output, new RegExp(`still watches ${folder}.* Keep that folder`));
    assert.deepEqual((await terminal.doctor()).findings, []);

    site.world.storage.hide(`${folder}/record`);
    const status = await terminal.etcdctlAt([leader], ["witness", "status"]);
    assert.match(status.output, new RegExp(`^old witness: ${folder} at \\S+ \\(unusable: .* is missing\\)$`, "m"));

    const [finding] = (await terminal.doctor()).findings;
    assert.match(finding!.message, /cannot read the old witness/);
    assert.match(finding!.advice[0]!.loses, /quorum recovery/);

    const [command] = finding!.commands[0]!.split("  #");
    assert.match(command!, new RegExp(`^etcdctl --endpoints \\S+ witness forget ${folder}$`));
    await terminal.etcdctl(command!.split(" ").slice(1));
    assert.deepEqual((await terminal.doctor()).findings, []);
  });

  test(`witness ${words[0]} says that the former witness cannot be read, and doctor does not repeat that`, async (seed) => {
    const { site, leader } = await RecoverySite.start(seed, { hasWitness: true });
    const terminal = new Terminal(site.world);
    hideWitness(site, leader);

    const { code, output } = await terminal.etcdctlAt([leader], ["witness", ...words]);
    assert.equal(code, 0);
    assert.match(output, /former witness \S+ cannot be read \(.* is missing\)/);

    site.stopAll();
    await site.startAll();
    assert.equal(await problemsAt(site, leader), "");
    assert.match((await terminal.etcdctlAt([leader], ["witness", "status"])).output, /old witness: .*unusable/);
  });
}

test("doctor warns of the loss of an old witness that had failed only during its change", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { hasWitness: true });
  const record = `etcd-witness-${formatId(leader.member!.membership.witness!.id)}/record`;
  const restore = site.world.storage.hide(record);
  await site.finish(leader.member!.witness.set(witnessUrl));

  restore();
  await site.pass(15_000);
  site.world.storage.hide(record);
  assert.match(await problemsAt(site, leader), /cannot read the old witness/);
});

test("doctor warns of an unreadable witness whose change a voter has missed, and offers to forget it once that is back", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasWitness: true });
  const doctor = async () => (await new Terminal(site.world).etcdctlAt([leader], ["doctor"])).output;
  const command = /--endpoints \S+ witness forget/;
  hideWitness(site, leader);
  site.isolate(follower);
  await site.finish(leader.member!.witness.set(witnessUrl));
  await site.pass(10_000);
  assert.match(await problemsAt(site, leader), /cannot read the old witness.*etcdctl witness forget/);
  assert.doesNotMatch(await doctor(), command);

  site.isolate();
  await site.pass(60_000);
  assert.equal(countOld(follower), 1);
  assert.match(await doctor(), command);
});

test("a member that is slow to apply witness forget does not bring the old witness back", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasWitness: true });
  const { witness } = leader.member!;
  const former = await site.finish(witness.set(witnessUrl));
  await site.pass(1_000);

  follower.volume.hang();
  await site.finish(witness.forget(former!.folder));
  await site.pass(45_000);
  follower.volume.resume();
  await site.pass(45_000);
  assert.deepEqual(site.world.machines.map(countOld), [0, 0, 0]);
});
