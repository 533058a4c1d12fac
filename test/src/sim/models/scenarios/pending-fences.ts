/** Tests recoveries during which the witness is unreachable, so that it must be fenced later. */
import assert from "node:assert/strict";
import { formatId } from "@etcd-ts/server/testing";
import { witnessUrl } from "../../cluster/shared-storage.ts";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { addForceFlag, RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import {
  allWait,
  degradedPair,
  forcedCopy,
  grow,
  interruptedRecovery,
  keepData,
  outdatedImage,
  pair,
  partitionedSites,
  problemsAt,
} from "./witness-site.ts";

/** Returns a recovered cluster of three voters that cannot reach its old witness, and the stopped old `majority`. */
async function pendingRecovery(seed: number) {
  const { site, survivor, majority } = await partitionedSites(seed, { joins: true });
  site.stopAll();
  const { cutOff } = site.world.storage;
  cutOff.add(survivor.host);
  await site.recover(survivor);
  await site.startAlone(survivor);

  const recovered = await grow(site, survivor, { reachesStorage: false });
  return { site, survivor, majority, recovered };
}

test("all members of a recovered cluster wait if the witness returns with another recovery's fence", async (seed) => {
  const { site, majority, recovered } = await pendingRecovery(seed);
  const rival = majority[0]!;
  await site.recover(rival);
  await site.startAlone(rival);

  site.world.storage.heal();
  await allWait(site, recovered);
  await site.put(rival, "kept");

  await keepData(recovered);
  await allWait(site, [rival]);
  await site.put(recovered[1]!, "later");
});

test("the other members write the pending fence after the survivor has been replaced", async (seed) => {
  const { site, survivor, majority, recovered } = await pendingRecovery(seed);
  const heir = recovered[1]!;
  survivor.stop();
  await site.put(heir, "new");
  const survivorId = heir.member!.membership.generations.at(-1)!.survivorId;
  await new Terminal(site.world).etcdctlAt([heir], ["member", "remove", formatId(survivorId)]);
  assert.match(await problemsAt(site, heir), /cannot fence the old witness/);

  for (const machine of majority) machine.start();
  site.world.storage.heal();
  await allWait(site, majority);

  // The cluster has recorded the fence, so a later outage only keeps it from reading the old witness, even after a
  // restart.
  await site.pass(15_000);
  for (const machine of recovered.slice(1)) {
    site.world.storage.cutOff.add(machine.host);
    machine.crash();
  }
  await site.put(heir, "later");
  assert.match(await problemsAt(site, heir), /^cannot read the old witness/);
});

test("the command that doctor names for a lost witness ends the warning on all members", async (seed) => {
  const { site, survivor } = await pendingRecovery(seed);
  const terminal = new Terminal(site.world);
  const [, folder = ""] = /etcdctl witness forget (\S+)/.exec(await problemsAt(site, survivor))!;
  const status = async () => (await terminal.etcdctlAt([survivor], ["witness", "status"])).output;
  assert.match(await status(), new RegExp(`old witness: ${folder} at `));

  assert.equal((await terminal.etcdctlAt([survivor], ["witness", "forget", "etcd-witness-1"])).code, 1);
  assert.equal((await terminal.etcdctlAt([survivor], ["witness", "forget", folder])).code, 0);
  assert.equal(await problemsAt(site, survivor), "");
  assert.doesNotMatch(await status(), /old witness/);
});

test("a pending fence that accepts the loss replaces another recovery's fence, but not that of a later one", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  const [earlier, later] = majority as [Machine, Machine];
  site.stopAll();
  await site.recover(earlier);
  await site.startAlone(earlier);

  site.world.storage.cutOff.add(survivor.host);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  site.world.storage.heal();
  await allWait(site, [earlier]);
  await site.pass(5_000);

  await site.recover(later, { acceptsLoss: true });
  await site.startAlone(later);
  assert.equal(survivor.process?.waiting?.code, "fenced");
  await site.pass(25_000);
  await site.put(later, "later");
});

test("a cluster that depends on its new witness keeps committing when it writes the pending fence", async (seed) => {
  const { site, leader, follower: survivor } = await degradedPair(seed);
  leader.stop();
  const { storage } = site.world;
  storage.cutOff.add(survivor.host);
  await site.recover(survivor);
  await site.startAlone(survivor);
  const [, joiner] = await grow(site, survivor, { count: 1, reachesStorage: false });

  // Keep the old witness unreadable while the new one, in the same store, is set and held.
  const restore = storage.hide(`etcd-witness-${formatId(survivor.member!.membership.oldWitnesses[0]!.id)}/record`);
  storage.heal();
  await new Terminal(site.world).etcdctlAt([survivor], ["witness", "set", witnessUrl]);
  joiner!.stop();
  await site.put(survivor, "degraded");

  restore();
  await site.logged(/automatic action .*fence-witness/);
  await site.pass(15_000);
  await site.put(survivor, "later");
});

test("a survivor that finds another recovery's fence when the witness returns waits, until an operator keeps it", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  site.stopAll();
  site.isolate(follower);
  site.world.storage.cutOff.add(follower.host);
  for (const survivor of [leader, follower]) {
    await site.recover(survivor);
    await site.startAlone(survivor);
  }

  site.world.storage.heal();
  await allWait(site, [follower]);
  leader.stop();
  await keepData([follower]);
  await site.logged(/automatic action .*fence-witness/);
  await site.put(follower, "later");
});

for (const restarts of [0, 2]) {
  test(`a witness that was unreachable during a recovery is fenced when it returns, after ${restarts} power cuts`, async (seed) => {
    const { site, leader, follower } = await degradedPair(seed);
    site.world.storage.cutOff.add(follower.host);
    await site.recover(follower);
    await site.startAlone(follower);
    for (let count = 0; count < restarts; count++) {
      follower.stop({ isPowerCut: true });
      await site.startAlone(follower);
    }

    assert.match(await problemsAt(site, follower), /cannot fence the old witness/);

    site.world.storage.heal();
    await site.waits(leader, "fenced");
    assert.doesNotMatch(await problemsAt(site, follower), /cannot fence/);
  });
}

for (const isWitnessFull of [false, true]) {
  test(`a forced start of the witness's holder is ${isWitnessFull ? "not lossless while its fence is pending" : "lossless"}`, async (seed) => {
    const { site, leader } = await degradedPair(seed);
    await site.finish(leader.shutDown());
    site.world.storage.isWitnessFull = isWitnessFull;
    addForceFlag(leader);
    await site.startAlone(leader);

    assert.equal(leader.member!.membership.generations.at(-1)!.loss, isWitnessFull ? "unknown" : "none");
  });
}

test("a recovery on an image of a member fences a witness that returns later", async (seed) => {
  const { site, leader } = await degradedPair(seed);
  const image = await outdatedImage(site, leader);
  leader.stop();

  const survivor = forcedCopy(site, image);
  site.world.storage.cutOff.add(survivor.host);
  await site.startAlone(survivor);
  site.world.storage.heal();
  await site.pass(35_000);

  site.isolate(leader);
  leader.start();
  await site.pass(20_000);
  assert.equal(leader.member!.leaderId, 0n);
});

test("--force-new-cluster at a new address fences a witness that returns together with the old majority", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  site.stopAll();
  const moved = forcedCopy(site, survivor.volume);
  site.world.storage.cutOff.add(moved.host);
  await site.startAlone(moved);

  for (const machine of majority) machine.start();
  site.world.storage.heal();
  await allWait(site, majority);
});

test("a pending fence replaces the fence of the same survivor's interrupted attempt", async (seed) => {
  const { site, survivor } = await interruptedRecovery(seed);
  site.world.storage.cutOff.add(survivor.host);
  await site.recover(survivor);
  await site.startAlone(survivor);

  site.world.storage.heal();
  await site.logged(/automatic action .*fence-witness/);
  await site.put(survivor, "later");
});

test("of two pending fences that both accept the loss, exactly one stays", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  const sides = [survivor, majority[0]!];
  site.stopAll();
  for (const machine of sides) {
    site.world.storage.cutOff.add(machine.host);
    await site.recover(machine, { acceptsLoss: true });
    await site.startAlone(machine);
  }

  // Restart them half a second apart, so that each finds the other's fence before it has confirmed its own.
  site.stopAll();
  site.world.storage.heal();
  for (const machine of sides) {
    machine.start();
    await site.pass(500);
  }

  await site.pass(20_000);
  assert.equal(sides.filter(({ member }) => member?.isLeader).length, 1);
});

for (const witness of ["reachable", "unreachable"]) {
  test(`a survivor does not replace its own overruled fence in a witness that is ${witness}, unless the loss is accepted`, async (seed) => {
    const { site, leader, survivor, majority } = await interruptedRecovery(seed);
    for (const machine of majority) machine.start();
    await allWait(site, majority);
    await keepData(majority);
    await site.logged(/automatic action .*overrule-fence/);

    if (witness === "reachable") {
      assert.match((await site.recover(survivor)).plan!.refusal!, /has gone on in spite of an earlier/);
    } else {
      site.world.storage.cutOff.add(survivor.host);
      await site.recover(survivor);
      await site.startAlone(survivor);
      site.world.storage.heal();
      await allWait(site, [survivor]);
    }
    await site.put(leader, "kept");

    await site.recover(survivor, { acceptsLoss: true });
    await site.startAlone(survivor);
    await allWait(site, majority);
  });
}
