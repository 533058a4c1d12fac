/** Tests members that must keep waiting, because one part of the evidence for going on is missing. */

import assert from "node:assert/strict";
import { Machine } from "../operations/machine.ts";
import { copyMachine } from "../operations/machine-backups.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, copyOn, degradedPair, outdatedImage } from "./witness-site.ts";

test("an empty member joins neither of two clusters in its --join list", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1 });
  const { world } = site;
  const other: Machine = new Machine(world, { name: "x", host: world.newHost(), flags: () => world.flagsFor([other]) });
  await site.startAlone(other);

  const joiner = new Machine(world, { name: "y", host: world.newHost(), flags: () => world.flagsFor([leader, other]) });
  joiner.start();
  await site.pass(15_000);
  assert.equal(joiner.member, undefined);
});

test("a restored copy that has seen its original running does not take its place when that stops", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { joins: false });
  const copy = copyOn(site, await copyMachine(site.world, { machine: follower, method: "walBeforeMark" }));
  copy.flags = () => [
    ...follower.flags(),
    `--initial-advertise-peer-urls=${follower.peerUrl}`,
    `--name=${follower.name}`,
  ];
  copy.start();
  await allWait(site, [copy], "copy");

  follower.stop();
  await site.pass(10_000);
  assert.equal(copy.member, undefined);
});

test("a restored member does not go on by itself once its cluster has removed it", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { joins: false });
  const image = await copyMachine(site.world, { machine: follower, method: "walBeforeMark" });
  const { memberId } = follower.member!;
  await site.pass(5_000);
  follower.stop();
  await site.finish(leader.member!.cluster.changes.remove(memberId));

  follower.replaceVolume(image);
  await site.pass(10_000);
  assert.equal(follower.process?.waiting?.code, "reverted");
});

test("a restored single member does not go on by itself beside the members that have joined it since", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1 });
  const image = await copyMachine(site.world, { machine: leader, method: "walBeforeMark" });
  site.world.addMachine();
  site.world.addMachine();
  leader.stop();
  await site.startAll();
  await site.put(leader, "later");

  leader.replaceVolume(image);
  await site.pass(10_000);
  assert.match(leader.process!.waiting!.reason, /has grown since/);
});

test("a member that waits with its own writes keeps them and goes on waiting after a power cut", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  leader.stop();
  await site.choose(follower, "this");
  await site.startAlone(follower);
  site.isolate();
  leader.start();
  await site.waits(leader, "generation");

  leader.crash({ isPowerCut: true });
  await site.pass(10_000);
  assert.match(await leader.volume.walText(), /new/);
  assert.equal(leader.member, undefined);
});

test("a request that has seen a running holder still pauses if it is repeated while the witness is unreachable", async (seed) => {
  const { site, follower } = await degradedPair(seed);
  await site.recover(follower, { acceptsLoss: true });
  site.world.storage.cutOff.add(follower.host);
  await site.recover(follower, { acceptsLoss: true });

  await site.startAlone(follower);
  assert.match((await site.tryPut(follower, "early"))!.message, /writes are paused/);
});

test("a recovery on an outdated image reports a possible loss, although its member was in every majority", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { size: 2, hasWitness: true, joins: false });
  const image = await outdatedImage(site, follower);
  await site.put(follower, "new");
  site.stopAll();

  follower.volume = image;
  assert.notEqual((await site.recover(follower, { isDryRun: true })).plan!.loss, "none");
});
