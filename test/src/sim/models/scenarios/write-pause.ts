/** Tests that a cluster which an operator has chosen commits nothing until the other one has stopped. */
import assert from "node:assert/strict";
import { LeaseGrantRequest } from "@etcd-ts/proto";
import { formatId } from "@etcd-ts/server/testing";
import { witnessUrl } from "../../cluster/shared-storage.ts";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import {
  abandonedWithLateMember,
  allWait,
  copyOn,
  grownRecovery,
  keepData,
  outdatedImage,
  pair,
  partitionedSites,
  problemsAt,
} from "./witness-site.ts";

/** Writes through `chosen` as early as it can, and asserts that all `others` wait by then. */
async function assertTakesOver(site: RecoverySite, chosen: Machine, others: readonly Machine[]): Promise<void> {
  for (let attempt = 1; (await site.tryPut(chosen, "first")) !== undefined; attempt++) {
    assert.ok(attempt < 300);
    await site.pass(200);
  }

  assert.deepEqual(
    others.filter(({ member }) => member !== undefined).map(({ name }) => name),
    [],
  );
}

test("after recover --keep this on either side, the first write commits only when the other side has stopped", async (seed) => {
  const { site, leader, survivor, majority, recovered } = await grownRecovery(seed);

  for (let round = 0; round < 2; round++) {
    await keepData(majority);
    await assertTakesOver(site, leader, recovered);
    await allWait(site, recovered, "abandoned");

    await keepData(recovered);
    await assertTakesOver(site, survivor, majority);
    await allWait(site, majority);
  }
});

test("a recovery that takes an old witness from a running cluster commits only when that has stopped", async (seed) => {
  const { site, majority, recovered } = await grownRecovery(seed);
  await keepData(majority);
  await allWait(site, recovered, "abandoned");

  const heir = recovered[1]!;
  await site.recover(heir, { acceptsLoss: true });
  heir.start();
  await assertTakesOver(site, heir, majority);
});

test("a restart repeats a pause that has not ended, but not one that has", async (seed) => {
  const { site, leader, majority, recovered } = await grownRecovery(seed);
  await keepData(majority);
  await site.logged(/automatic action .*overrule-fence/);

  for (const machine of majority) machine.crash({ isPowerCut: true });
  await site.until(() => leader.member?.serving === true);
  assert.match(await problemsAt(site, leader), /writes are paused/);
  await assertTakesOver(site, leader, recovered);

  await site.pass(5_000);
  site.log.length = 0;
  for (const machine of majority) machine.crash();
  await site.put(leader, "later");
  assert.doesNotMatch(site.log.join("\n"), /writes are paused/);
});

test("a member that was down during recover --keep this cannot write through the leader before the other side has stopped", async (seed) => {
  const { site, survivor, majority, early, late } = await abandonedWithLateMember(seed);

  await keepData([survivor, early]);
  await site.logged(/automatic action .*fence-witness/);
  late.start();
  await assertTakesOver(site, late, majority);
});

for (const fault of ["unreachable", "full", "unreachable right after the claim"]) {
  test(`writes stay paused while the witness is ${fault}`, async (seed) => {
    const { site, leader, majority, recovered } = await grownRecovery(seed);
    const { storage, machines, strangers } = site.world;
    const cutOffAll = () => {
      for (const { host } of [...machines, ...strangers]) storage.cutOff.add(host);
    };

    if (fault === "unreachable") cutOffAll();
    if (fault === "full") site.world.storage.isWitnessFull = true;
    await keepData(majority);
    if (fault === "unreachable right after the claim")
      await site.logged(/automatic action .*overrule-fence/).then(cutOffAll);

    await site.pass(60_000);
    assert.match((await site.tryPut(leader, "early"))!.message, /writes are paused/);

    storage.heal();
    await assertTakesOver(site, leader, recovered);
  });
}

test("the commands that doctor names for a lost witness end the pause", async (seed) => {
  const { site, majority, recovered } = await grownRecovery(seed);
  const terminal = new Terminal(site.world);
  for (const machine of recovered) machine.stop();
  for (const { host } of majority) site.world.storage.cutOff.add(host);
  await keepData(majority);
  await site.pass(30_000);

  const follower = majority.find(({ member }) => !member!.isLeader)!;
  const advice = /run etcdctl witness remove, and then etcdctl witness forget (\S+)/;
  const [, folder = ""] = advice.exec(await problemsAt(site, follower))!;
  const witness = (...args: string[]) => terminal.etcdctlAt([follower], ["witness", ...args]);
  await assert.rejects(site.finish(follower.member!.witness.forget(folder)), /still the current witness/);

  assert.equal((await witness("remove")).code, 0);
  assert.equal((await witness("forget", folder)).code, 0);
  await site.put(follower, "kept");
});

test("a lease that is shorter than the pause has its whole TTL afterwards", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  site.stopAll();
  for (const machine of majority) machine.start();
  await site.put(leader, "new");
  const grant = LeaseGrantRequest.encode({ id: 5n, ttl: 10 });
  await site.finish(new Promise((resolve) => leader.member!.propose("leaseGrant", grant, resolve)));

  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  for (const machine of majority) machine.start();
  await allWait(site, majority);
  await keepData(majority);

  await site.put(leader, "kept");
  await site.pass(8_000);
  assert.ok(leader.member!.lessor.exists(5n));
  await site.until(() => !leader.member!.lessor.exists(5n));
});

test("a recovery that has found a rival commits only when that has stopped, even if the store fails during its fence", async (seed) => {
  const { site, leader, recovered } = await grownRecovery(seed);
  const { storage } = site.world;
  await site.recover(leader, { acceptsLoss: true });

  storage.beforeWitness = (host, { kind }) => {
    if (kind === "swap" && host === leader.host && leader.member === undefined) throw new Error("lost");
  };
  leader.start();
  await assertTakesOver(site, leader, recovered);
});

test("a member that was down during recover --keep this keeps the pause when it becomes the leader", async (seed) => {
  const { site, survivor, majority, recovered, early, late } = await abandonedWithLateMember(seed);

  // It cannot read the witness, and the others cannot write to it.
  site.world.storage.cutOff.add(late.host);
  site.world.storage.isWitnessFull = true;
  await keepData([survivor, early]);
  late.start();
  await site.pass(20_000);
  await new Terminal(site.world).etcdctlAt(recovered, ["move-leader", formatId(late.member!.memberId)]);
  assert.ok(late.member!.isLeader);
  assert.match((await site.tryPut(late, "early"))!.message, /writes are paused/);

  site.world.storage.isWitnessFull = false;
  await assertTakesOver(site, late, majority);
});

test("recover --keep this on a straggler does not pause the cluster again", async (seed) => {
  const { site, survivor, majority, recovered } = await grownRecovery(seed);
  const [, early, late] = recovered as [Machine, Machine, Machine];
  await keepData(majority);
  await allWait(site, recovered, "abandoned");
  await keepData([survivor, early]);
  await site.put(survivor, "kept");
  await site.pass(2_000);

  site.log.length = 0;
  await keepData([late]);
  await site.put(late, "later");
  assert.doesNotMatch(site.log.join("\n"), new RegExp(`${survivor.name}@\\S+ writes are paused`));
});

test("writes stay paused while a witness that was replaced in good order, and then fenced, is unreachable", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const copy = copyOn(site, await outdatedImage(site, follower));
  await site.finish(leader.member!.witness.set(witnessUrl));
  site.isolate(copy);
  await site.recover(copy, { acceptsLoss: true });
  await site.startAlone(copy);

  for (const { host } of [leader, follower]) site.world.storage.cutOff.add(host);
  await keepData([leader, follower]);
  await site.pass(60_000);
  assert.match(await problemsAt(site, leader), /etcdctl witness forget/);
  assert.match((await site.tryPut(leader, "early"))!.message, /writes are paused/);

  site.world.storage.heal();
  await assertTakesOver(site, leader, [copy]);
});

test("a recovery is canceled if the witness is full, or with an accepted loss commits only when the others have stopped", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  site.world.storage.isWitnessFull = true;
  await site.recover(survivor);
  survivor.start();
  await site.logged(/canceled the quorum recovery.*cannot show whether other members are running.*ENOSPC/);

  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await site.pass(30_000);
  await site.put(leader, "new");
  assert.match((await site.tryPut(survivor, "early"))!.message, /writes are paused/);

  site.world.storage.isWitnessFull = false;
  await assertTakesOver(site, survivor, majority);
});

test("a recovery commits only when the running members have stopped, even if the store fails right after its fence", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  const { storage, machines } = site.world;
  await site.recover(survivor, { acceptsLoss: true });

  storage.afterWitness = (_host, { kind, name }) => {
    if (kind === "swap" && name.endsWith("/record")) for (const { host } of machines) storage.cutOff.add(host);
  };
  await site.startAlone(survivor);
  await site.pass(30_000);
  assert.match((await site.tryPut(survivor, "early"))!.message, /writes are paused/);

  storage.heal();
  await assertTakesOver(site, survivor, majority);
});

test("a member that was down follows the kept members although they cannot replace the fenced witness yet", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed, { size: 5 });
  const [late, ...early] = majority as [Machine, ...Machine[]];
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  for (const machine of early) machine.start();
  await allWait(site, early);

  site.world.storage.isWitnessFull = true;
  await keepData(early);
  await site.logged(/automatic action failed .*replace-witness/);
  late.start();
  await site.pass(30_000);
  assert.equal(late.member?.serving, true);
});

test("a recovery during a pause does not end it, although it cannot read the witness", async (seed) => {
  const { site, leader, majority, recovered } = await grownRecovery(seed);
  for (const { host } of majority) site.world.storage.cutOff.add(host);
  await keepData(majority);
  await site.pass(20_000);

  for (const machine of majority) machine.stop();
  await site.recover(leader, { acceptsLoss: true });
  await site.startAlone(leader);
  await site.pass(30_000);
  assert.match((await site.tryPut(leader, "early"))!.message, /writes are paused/);

  site.world.storage.heal();
  await assertTakesOver(site, leader, recovered);
});

for (const moment of ["before the request", "before the start"]) {
  for (const side of ["fenced", "abandoned"]) {
    test(`a recovery on a member that waits as ${side} pauses if the witness fails ${moment}`, async (seed) => {
      const { site, majority, recovered } = await grownRecovery(seed);
      const [chosen, others] = side === "fenced" ? [majority[0]!, recovered] : [recovered[1]!, majority];
      if (side === "abandoned") await keepData(majority).then(() => allWait(site, recovered, side));

      const { storage } = site.world;
      if (moment === "before the request") storage.cutOff.add(chosen.host);
      await site.recover(chosen, { acceptsLoss: true });
      storage.cutOff.add(chosen.host);
      await site.startAlone(chosen);
      await site.pass(30_000);
      assert.match((await site.tryPut(chosen, "early"))!.message, /writes are paused/);

      storage.heal();
      await assertTakesOver(site, chosen, others);
    });
  }
}

test("a recovery that has seen running members pauses if the witness fails before its start", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  site.world.storage.cutOff.add(survivor.host);
  await site.startAlone(survivor);
  assert.match((await site.tryPut(survivor, "early"))!.message, /writes are paused/);

  site.world.storage.heal();
  await assertTakesOver(site, survivor, majority);
});

test("a recovery on a minority that has read a fence pauses if the witness is unreachable by then", async (seed) => {
  const { site, leader, survivor } = await partitionedSites(seed);
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  leader.start();
  await site.logged(/cannot use the witness.*has fenced it/);

  site.world.storage.cutOff.add(leader.host);
  await site.recover(leader, { acceptsLoss: true });
  await site.startAlone(leader);
  assert.match((await site.tryPut(leader, "early"))!.message, /writes are paused/);

  site.world.storage.heal();
  await assertTakesOver(site, leader, [survivor]);
});
