/** Tests how an operator keeps the old members' history in spite of a fence, and what happens to the survivor then. */

import assert from "node:assert/strict";
import { writeDecision } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { addForceFlag } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, copyOn, fencedPair, interruptedRecovery, keepData, partitionedSites } from "./witness-site.ts";

test("members that have kept their data wait if the survivor returns, although its recovery had accepted their loss", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed, { joins: true });
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);
  survivor.stop();
  await keepData(majority);
  await site.put(leader, "kept");

  site.isolate();
  site.world.storage.cutOff.add(survivor.host);
  survivor.start();
  await allWait(site, majority, "generation");
  assert.match(leader.process!.waiting!.reason, /an operator has kept this member's history before/);
});

for (const state of ["running", "restarted"]) {
  test(`a ${state} survivor waits once the old members have overruled its fence, and can rejoin them`, async (seed) => {
    const { site, leader, survivor, majority } = await partitionedSites(seed, { joins: true });
    await site.recover(survivor, { acceptsLoss: true });
    await site.startAlone(survivor);
    await allWait(site, majority);
    if (state === "restarted") survivor.stop();
    await keepData(majority);
    await site.logged(/automatic action .*overrule-fence/);

    if (state === "restarted") site.isolate();
    survivor.start();
    await allWait(site, [survivor], "abandoned");
    await site.put(leader, "kept");

    site.isolate();
    await writeDecision(survivor.volume.disk, dataDir, "rejoin");
    await site.startAll();
    assert.ok(site.has(survivor, "kept"));
  });
}

test("a leftover --force-new-cluster does not let an abandoned survivor serve", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  site.stopAll();
  addForceFlag(survivor);
  await site.startAlone(survivor);
  await site.pass(10_000);
  survivor.stop();

  for (const machine of majority) machine.start();
  await allWait(site, majority);
  await keepData(majority);
  await site.logged(/automatic action .*overrule-fence/);

  site.log.length = 0;
  survivor.start();
  await allWait(site, [survivor], "abandoned");
  assert.doesNotMatch(site.log.join("\n"), /elected leader/);
});

test("a leader that remembers an overruled fence stops if the witness has a later one", async (seed) => {
  const { site, leader, follower } = await fencedPair(seed);
  const { cutOff } = site.world.storage;
  const second = copyOn(site, follower.volume.copy());
  for (const machine of [leader, follower]) machine.start();
  await allWait(site, [leader, follower]);
  for (const { host } of [leader, follower]) cutOff.add(host);
  await keepData([leader, follower]);
  await site.recover(second, { acceptsLoss: true });
  site.isolate(second);
  await site.startAlone(second);

  // End the outage just before the next attempt to replace the witness, so that no periodic check comes first.
  site.log.length = 0;
  await site.logged(/automatic action failed .*replace-witness/);
  await site.pass(9_900);
  cutOff.clear();
  await allWait(site, [leader, follower]);
});

test("recover --keep this lets an abandoned survivor serve again", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);
  await keepData(majority);
  await allWait(site, [survivor], "abandoned");

  for (const machine of majority) machine.stop();
  await keepData([survivor]);
  await site.pass(35_000);
  await site.put(survivor, "later");
});

test("after recover --keep this, the members serve and replace the fenced witness, so that either may fail", async (seed) => {
  const { site, leader, follower } = await fencedPair(seed);
  const terminal = new Terminal(site.world);

  leader.start();
  await site.pass(10_000);
  assert.match((await terminal.doctor()).findings[0]!.message, /no quorum.*has fenced the witness/);

  follower.start();
  await allWait(site, [leader, follower]);
  assert.equal(leader.process!.waiting!.command, "etcdutl recover --data-dir /data");
  await keepData([leader, follower]);
  await site.logged(/automatic action .*replace-witness/);
  assert.match((await terminal.doctor()).findings.map(({ message }) => message).join(), /writes are paused/);
  await site.pass(30_000);
  assert.equal((await terminal.doctor()).status, "ok");

  follower.stop();
  await site.pass(5_000);
  await site.put(leader, "later");
});

test("a member that was down while the others overruled the fence catches up, instead of waiting", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed, { size: 5 });
  const [late, ...early] = majority as [Machine, ...Machine[]];
  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  survivor.stop();

  for (const machine of early) machine.start();
  await allWait(site, early);
  await keepData(early);
  await site.logged(/automatic action .*replace-witness/);

  // Let it find the fence first, and hear from the leader before it can apply the new witness.
  site.isolate(survivor, late);
  await site.pass(1_000);
  late.start();
  await site.pass(5_000);
  late.volume.hang();
  site.isolate(survivor);
  await site.until(() => late.member?.leaderId !== 0n);
  await site.pass(600);
  late.volume.resume();

  await site.pass(20_000);
  await site.put(late, "later");
});

for (const witness of ["reachable", "unreachable"]) {
  test(`recover --keep this does not overrule the fence of a later recovery that found the witness ${witness}`, async (seed) => {
    const { site, leader, follower } = await fencedPair(seed);
    const second = copyOn(site, follower.volume.copy());
    for (const machine of [leader, follower]) machine.start();
    await allWait(site, [leader, follower]);
    site.stopAll();
    await keepData([leader, follower]);

    if (witness === "unreachable") site.world.storage.cutOff.add(second.host);
    await site.recover(second, { acceptsLoss: true });
    await site.startAlone(second);
    site.world.storage.heal();
    await site.pass(20_000);

    site.log.length = 0;
    for (const machine of [leader, follower]) machine.start();
    await allWait(site, [leader, follower]);
    assert.doesNotMatch(site.log.join("\n"), /elected leader/);
  });
}

test("a member whose recovery was canceled after its fence writes a new fence when it is recovered again", async (seed) => {
  const { site, survivor, majority } = await interruptedRecovery(seed);
  for (const machine of majority) machine.start();
  await allWait(site, majority);
  site.stopAll();
  await keepData(majority);

  assert.equal((await site.recover(survivor)).outcome, "scheduled");
  await site.startAlone(survivor);
  for (const machine of majority) machine.start();
  await site.pass(5_000);
  await allWait(site, majority);
});

test("a majority that has met the recovered cluster can keep its data in spite of the fence, and take the survivor back", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed, { joins: true });
  await site.put(leader, "new");
  site.stopAll();
  await site.recover(survivor);
  site.isolate();
  await site.startAlone(survivor);

  for (const machine of majority) machine.start();
  await allWait(site, majority, "generation");
  survivor.stop();
  await keepData(majority);
  await allWait(site, majority, "fenced");
  await keepData(majority);

  survivor.replaceVolume();
  await site.startAll();
  await site.pass(20_000);
  await site.put(survivor, "later");
  assert.ok(site.has(survivor, "new"));
});
