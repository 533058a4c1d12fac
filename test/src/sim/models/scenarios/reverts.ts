/**
 * Tests disks that are reverted while the cluster is degraded, clones without `--join`, and members with diverged
 * histories.
 */
import assert from "node:assert/strict";
import { MemberCluster } from "@etcd-ts/server/testing";
import { Machine } from "../operations/machine.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

/**
 * Returns a stopped cluster in which only the leader still has the key `new`: `follower` was reverted, and `second` was
 * down.
 */
async function revertedCluster(seed: number, { isCommitStored }: { readonly isCommitStored: boolean }) {
  const cluster = await RecoverySite.start(seed, { joins: false });
  const { site, leader, follower, second } = cluster;
  const image = follower.volume.copy();
  second.stop();
  await site.put(leader, "new");

  if (isCommitStored) await site.pass(1_000);
  leader.stop({ isPowerCut: !isCommitStored });
  follower.stop();
  follower.volume = image;
  return cluster;
}

/** Starts a member that connects to its peers, but drops their Raft messages until `receivesMessages` is set. */
async function startSlowPeer(site: RecoverySite, machine: Machine) {
  const peer = { receivesMessages: false };
  machine.start();
  await site.until(() => machine.member !== undefined);

  const cluster = machine.member?.cluster;
  assert.ok(cluster instanceof MemberCluster);
  cluster.filterMessages({ admits: () => peer.receivesMessages, onGone() {} });
  return peer;
}

test("a peer that still has a reverted member's lost write wins the election, even if it forgot that the write committed", async (seed) => {
  const { site, leader, follower, second } = await revertedCluster(seed, { isCommitStored: false });
  const peer = await startSlowPeer(site, leader);
  follower.start();
  second.start();
  await site.pass(1_500);
  peer.receivesMessages = true;

  await site.startAll();
  assert.ok(site.has(second, "new"));
});

test("members elect no leader while they lack a write that a peer has reported as committed", async (seed) => {
  const { site, leader, follower, second } = await revertedCluster(seed, { isCommitStored: true });
  await startSlowPeer(site, leader);
  follower.start();
  second.start();
  await site.pass(500);
  leader.stop();
  await site.pass(8_000);
  assert.equal(site.world.leaders.length, 0);

  await site.startAll();
  assert.ok(site.has(second, "new"));
});

for (const listener of ["reverted", "lagging"]) {
  test(`members elect no leader if only the ${listener} one has heard of a committed write that both lack`, async (seed) => {
    const { site, leader, follower, second } = await revertedCluster(seed, { isCommitStored: true });
    const [informed, other] = listener === "reverted" ? [follower, second] : [second, follower];
    await startSlowPeer(site, leader);
    informed.start();
    await site.pass(1_000);
    leader.stop();

    other.start();
    await site.pass(15_000);
    assert.equal(site.world.leaders.length, 0);
  });
}

test("a majority that starts without its third member elects a leader within an election timeout", async (seed) => {
  const { site, follower, second } = await RecoverySite.start(seed, { joins: false });
  site.stopAll();
  follower.start();
  second.start();

  await site.pass(400);
  assert.equal(site.world.leaders.length, 1);
});

for (const [way, writeCount] of [
  ["entries", 1],
  ["a snapshot", 60],
] as const) {
  test(`a member with a write that its cluster has lost waits for an operator instead of catching up from ${way}`, async (seed) => {
    const { site, leader, follower, second } = await revertedCluster(seed, { isCommitStored: true });
    follower.start();
    second.start();
    for (let count = 0; count < writeCount; count++) await site.put(follower, "later");

    leader.start();
    await site.waits(leader, "diverged");
    assert.match(await leader.volume.walText(), /new/);
  });
}

test("if a copied witness has led to two leaders, one of them stops and keeps its writes when the partition heals", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { size: 2, hasWitness: true, joins: false });
  site.world.invariants.witnessCopied();
  site.world.storage.mountCopy(follower.host);
  site.isolate(follower);
  await site.until(() => site.world.leaders.length === 2);
  await site.put(leader, "left");
  await site.put(follower, "right");

  site.isolate();
  await site.waits(leader, "diverged");
  assert.match(await leader.volume.walText(), /left/);
  assert.ok(site.has(follower, "right"));
});

test("a clone of a running member is refused even in a cluster that does not use --join", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { joins: false });
  const clone = new Machine(site.world, { name: follower.name, host: "clone", flags: follower.flags });
  clone.volume = follower.volume.copy();
  clone.expectedExits.push({ name: "exit of a clone", errorClass: Error, message: /is a copy/ });
  clone.start();

  await site.waits(clone, "copy");
  await site.put(leader, "later");
});

test("a member without --join that restarts empty as a single-member cluster stops when its former peers connect to it", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { joins: false });
  follower.flags = () => [`--initial-cluster=${follower.name}=${follower.peerUrl}`];
  follower.replaceVolume();

  await site.waits(follower, "second-cluster");
});

/**
 * Returns a cluster in which only the stopped former leader has the key `new`. It was written in a term that the
 * reverted follower has forgotten, so another leader has been elected in the same term.
 */
async function clusterWithForgottenTerm(seed: number, { writeCount = 1 } = {}) {
  const cluster = await RecoverySite.start(seed, { joins: false });
  const { site, leader, follower, second } = cluster;
  site.stopAll();
  const image = follower.volume.copy();

  for (const machine of [leader, follower]) machine.start();
  await site.until(() => site.world.leaders.length === 1);
  for (let count = 0; count < writeCount; count++) await site.put(leader, "new");
  const { term } = leader.member!;
  site.stopAll();

  follower.volume = image;
  for (const machine of [follower, second]) machine.start();
  await site.until(() => site.world.leaders.length === 1);
  assert.equal(site.world.leaders[0]!.member!.term, term);
  return cluster;
}

for (const when of ["in that term", "in a later term"]) {
  test(`after a term had two leaders, the first waits for an operator when it returns ${when}`, async (seed) => {
    const { site, leader, follower, second } = await clusterWithForgottenTerm(seed);
    for (let count = 0; count < 5; count++) await site.put(follower, "other");
    if (when === "in a later term") {
      for (const machine of [follower, second]) machine.crash();
      await site.put(follower, "later");
    }

    leader.start();
    await site.waits(leader, "diverged");
    assert.match(await leader.volume.walText(), /new/);
    await site.put(follower, "last");
  });
}

test("after a term had two leaders, the first waits for an operator once the second sends it conflicting entries", async (seed) => {
  const { site, leader, follower } = await clusterWithForgottenTerm(seed);
  leader.start();
  await site.pass(1_000);

  for (let count = 0; count < 5; count++) await site.put(follower, "other");
  await site.waits(leader, "diverged");
});

test("after a term had two leaders, the first waits for an operator although it has committed more, and has compacted the term's start", async (seed) => {
  const { site, leader, follower } = await clusterWithForgottenTerm(seed, { writeCount: 60 });
  await site.put(follower, "other");

  leader.start();
  await site.waits(leader, "diverged");
  await site.put(follower, "last");
});
