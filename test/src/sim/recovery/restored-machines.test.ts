/** Tests machines that return from their own backups, and waits that end once nothing is left to choose. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Machine } from "../operations/machine.ts";
import { type CopyMethod, copyMachine } from "../operations/machine-backups.ts";
import type { Features } from "../operations/operations-world.ts";
import { Terminal } from "../operations/terminal.ts";
import type { Volume } from "../operations/volume.ts";
import { RecoverySite } from "./recovery-site.ts";
import { allWait, copyOn } from "./witness-site.ts";

/** Returns stopped machines with their restored disks. Only the last disk has the key `last`, and none has `lost`. */
async function restoredSite(method: CopyMethod, features: Partial<Features> = {}) {
  const { site } = await RecoverySite.start({ joins: false, ...features });
  const { world } = site;
  const last = world.machines.at(-1)!;

  const images: Volume[] = [];
  for (const machine of world.machines) {
    if (machine === last) await site.put(last, "last");
    images.push(await copyMachine(world, { machine, method }));
  }
  await site.put(last, "lost");
  await site.pass(features.hasBackup ? 15_000 : 0);

  site.stopAll();
  for (const [at, machine] of world.machines.entries()) machine.volume = images[at]!;
  return { site, machines: world.machines as [Machine, Machine, Machine], last };
}

for (const method of ["stopped", "walBeforeMark", "walBeforeStore"] as const) {
  for (const size of [1, 3]) {
    test(`${size} restored machines go on with the newest copy by themselves (${method})`, async () => {
      const { site, machines } = await restoredSite(method, { size });
      await site.startAll();

      await site.put(machines[0], "later");
      assert.ok(site.has(machines[0], "last"));
    });
  }
}

test("restored machines wait for the one that may have a newer copy, also across a restart, and then take its data", async () => {
  const { site, machines } = await restoredSite("walBeforeMark");
  const early = machines.slice(0, 2);
  for (const machine of early) machine.start();
  await allWait(site, early, "reverted");
  for (const machine of early) machine.crash({ isPowerCut: true });
  await site.pass(10_000);

  assert.match(machines[0].process!.waiting!.reason, /once it can compare its data with m2$/);
  assert.equal(machines[0].process!.waiting!.command, "etcdutl recover --data-dir /data");
  await site.startAll();
  assert.ok(site.has(machines[0], "last"));
});

test("members that have gone on elect no leader without the newest copy, even after they restart", async () => {
  const { site, machines, last } = await restoredSite("walBeforeMark");
  const early = machines.slice(0, 2);
  for (const machine of machines) machine.start();
  await site.until(() => {
    if (last.member !== undefined) site.dropMessages(last);
    for (const machine of early) if (machine.member !== undefined) site.dropMessages(machine);
    return early.every(({ member }) => member !== undefined);
  });

  last.stop();
  for (const machine of early) machine.crash({ isPowerCut: true });
  await site.pass(15_000);
  assert.ok(early.every(({ member }) => member?.leaderId === 0n));

  await site.startAll();
  assert.ok(site.has(machines[0], "last"));
});

test("a restored member takes part only in terms in which it cannot have voted", async () => {
  const { site, leader, follower } = await RecoverySite.start({ joins: false });
  const image = follower.volume.copy();
  await site.put(follower, "new");
  const { term } = leader.member!;

  follower.replaceVolume(image);
  await site.logged(/going on with this data/);
  await site.until(() => follower.member !== undefined);
  assert.ok(follower.member!.term > term);

  await site.startAll();
  assert.ok(site.has(follower, "new"));
});

test("if one machine is lost for good, --keep this on one of the two others is enough", async () => {
  const { site, machines } = await restoredSite("walBeforeMark");
  const [first, second] = machines;
  for (const machine of [first, second]) machine.start();
  await allWait(site, [first, second], "reverted");

  assert.equal((await site.choose(first, "this")).kind, "decided");
  await site.put(second, "later");
  assert.equal(second.member!.membership.voters.length, 3);
});

test("--keep this on the only machine that is left makes it the only member, without a restart", async () => {
  const { site, last } = await restoredSite("walBeforeMark");
  last.start();
  await allWait(site, [last], "reverted");
  const { process } = last;

  await site.choose(last, "this");
  await site.put(last, "later");
  assert.ok(site.has(last, "last"));
  assert.equal(last.process, process);
});

test("restored machines wait if the backup has more, and doctor lists both histories once", async () => {
  const { site, machines } = await restoredSite("walBeforeMark", { hasBackup: true });
  for (const machine of machines) machine.start();
  await site.until(() => machines.every(({ process }) => process?.waiting?.reason.endsWith("backup has later writes")));

  const { output } = await new Terminal(site.world).etcdctlAt(machines, ["doctor"]);
  const histories = output.match(/^history [^:]*/gm);
  assert.deepEqual(histories, ["history on m0, m1, m2", "history in the backup"]);
  assert.match(output, /^ {4}# etcdutl recover --data-dir \/data --keep backup/m);
  assert.doesNotMatch(output, /^ {4}etcdutl .*--keep/m);

  await site.choose(machines[0], "this");
  await site.startAll();
});

test("--keep cluster sets no data aside before there is a leader to join", async () => {
  const { site, machines } = await restoredSite("walBeforeMark", { joins: true });
  const [first] = machines;
  first.start();
  await allWait(site, [first], "reverted");

  await site.choose(first, "cluster");
  await site.pass(10_000);
  assert.match(await first.volume.walText(), /old/);
});

test("a restored copy at another address does not take the place of its stopped original", async () => {
  const { site, follower } = await RecoverySite.start({ joins: false });
  const image = await copyMachine(site.world, { machine: follower, method: "walBeforeMark" });
  follower.stop();

  const copy = copyOn(site, image);
  site.world.strangers.push(copy);
  copy.start();
  await allWait(site, [copy], "reverted");
  assert.match(copy.process!.waiting!.reason, /not at its member's address/);

  await site.choose(copy, "copy");
  await site.put(copy, "drill");
  assert.deepEqual(
    copy.member!.membership.members.map(({ peerUrls }) => peerUrls),
    [[copy.peerUrl]],
  );
  await site.startAll();
  assert.ok(!site.has(follower, "drill"));
});

test("a recovery at a new address is canceled while the other members have a leader", async () => {
  const { site, leader, follower } = await RecoverySite.start({ joins: false });
  await site.recover(follower);
  follower.host = site.world.newHost();
  follower.flags = () => [];
  follower.start();

  await site.logged(/canceled the quorum recovery.*is a leader with a quorum/);
  await site.put(leader, "later");
});

test("the old members go on once the recovered member has been emptied, but not while it is merely down", async () => {
  const { site, leader, follower: survivor, second } = await RecoverySite.start();
  survivor.stop();
  await site.put(leader, "new");
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  for (const machine of [leader, second]) machine.start();
  await allWait(site, [leader, second], "generation");
  await assert.rejects(site.choose(leader, "this"), /only if the cluster at \S+ is stopped/);

  survivor.stop();
  await site.pass(10_000);
  await allWait(site, [leader, second], "generation");

  survivor.replaceVolume();
  await site.startAll();
  assert.ok(site.has(survivor, "new"));
});

test("a second cluster goes on once every member of the first has been emptied", async () => {
  const { site, leader, follower, second } = await RecoverySite.start();
  follower.flags = () => [`--initial-cluster=${follower.name}=${follower.peerUrl}`];
  follower.replaceVolume();
  await allWait(site, [follower], "second-cluster");

  second.stop();
  leader.replaceVolume();
  await site.pass(10_000);
  assert.equal(follower.process?.waiting?.code, "second-cluster");

  second.replaceVolume();
  await site.startAll();
});
