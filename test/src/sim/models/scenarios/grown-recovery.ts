/** Tests that a recovered cluster which has gained voters still stops when an operator chooses another history. */

import assert from "node:assert/strict";
import { formatId, writeDecision } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { test } from "./scenario.ts";
import {
  abandonedWithLateMember,
  allWait,
  copyOn,
  grownRecovery,
  keepData,
  partitionedSites,
  problemsAt,
} from "./witness-site.ts";

const overruled = /automatic action .*overrule-fence/;

/** Returns a recovered cluster that waits as `abandoned`, beside an old majority that serves. */
async function abandonedRecovery(seed: number) {
  const cluster = await grownRecovery(seed);
  await keepData(cluster.majority);
  await allWait(cluster.site, cluster.recovered, "abandoned");
  return cluster;
}

test("all running members of an abandoned recovery wait, and stay empty until they can join the old cluster", async (seed) => {
  const { site, leader, survivor, recovered } = await abandonedRecovery(seed);
  await site.put(leader, "kept");

  for (const { volume } of recovered) await writeDecision(volume.disk, dataDir, "rejoin");
  await site.pass(30_000);
  assert.ok(recovered.every(({ member }) => member === undefined));

  site.isolate(...recovered.slice(1));
  await site.until(() => survivor.member !== undefined && site.has(survivor, "kept"));
});

test("an abandoned recovery that is started again without its survivor elects no leader", async (seed) => {
  const { site, majority, recovered } = await grownRecovery(seed);
  const heirs = recovered.slice(1);
  for (const machine of recovered) machine.stop();
  await keepData(majority);
  await site.logged(overruled);

  site.log.length = 0;
  for (const machine of heirs) machine.start();
  await allWait(site, heirs, "abandoned");
  assert.doesNotMatch(site.log.join("\n"), /elected leader/);
});

test("doctor does not wait for the next periodic check to find that its cluster is abandoned", async (seed) => {
  const { site, survivor, majority, recovered } = await grownRecovery(seed);
  const { cutOff } = site.world.storage;
  for (const { host } of recovered) cutOff.add(host);
  await keepData(majority);
  await site.logged(overruled);

  cutOff.clear();
  void survivor.member!.doctor.examine();
  await site.pass(500);
  assert.ok(recovered.every(({ member }) => member === undefined));
  await allWait(site, recovered, "abandoned");
});

test("each recover --keep this on a majority stops the other side, however often the operator changes sides", async (seed) => {
  const { site, leader, survivor, majority, recovered } = await abandonedRecovery(seed);

  for (let round = 0; round < 2; round++) {
    await site.put(leader, `old ${round}`);
    await keepData(recovered);
    await allWait(site, majority);

    await site.pass(25_000);
    await site.put(survivor, `recovered ${round}`);
    await keepData(majority);
    await allWait(site, recovered, "abandoned");
  }
});

test("recover --keep this on a minority of an abandoned recovery leaves the old cluster alone", async (seed) => {
  const { site, leader, survivor } = await abandonedRecovery(seed);
  await keepData([survivor]);
  await site.pass(45_000);
  await site.put(leader, "kept");
  assert.equal(survivor.member?.leaderId, 0n);
});

test("a member that was down while its cluster overruled the abandonment does not wait, and neither does a new one", async (seed) => {
  const { site, survivor, majority, recovered, early, late } = await abandonedWithLateMember(seed);
  await keepData([survivor, early]);
  await allWait(site, majority);

  late.start();
  await site.put(survivor, "resumed");
  await site.put(late, "later");
  early.replaceVolume();
  await site.until(() => early.process?.isListening === true);
  await site.put(early, "last");
  await site.pass(25_000);
  assert.ok(recovered.every(({ member }) => member?.serving));
});

test("a later recovery on an old member stops the recovered cluster before it serves", async (seed) => {
  const { site, leader, recovered } = await grownRecovery(seed);
  const { lines } = await site.recover(leader, { acceptsLoss: true });
  assert.match(lines.join(" "), /whose cluster would STOP/);

  await site.startAlone(leader);
  assert.deepEqual(
    recovered.map(({ process }) => process?.waiting?.code),
    ["fenced", "fenced", "fenced"],
  );
});

test("a recovery on a member of an abandoned recovery is refused, and stops the old cluster if it accepts the loss", async (seed) => {
  const { site, majority, recovered } = await abandonedRecovery(seed);
  const heir = recovered[1]!;
  assert.match((await site.recover(heir)).plan!.refusal!, /has abandoned .*--accept-data-loss/);

  const { lines } = await site.recover(heir, { acceptsLoss: true });
  assert.match(lines.join(" "), /STOPS that cluster/);
  await site.startAlone(heir);
  await allWait(site, majority);
  await site.put(heir, "later");
});

test("a cluster that was recovered a second time still stops when its first recovery is abandoned", async (seed) => {
  const { site, majority, recovered } = await grownRecovery(seed);
  const heir = recovered[1]!;
  for (const machine of recovered) machine.stop();
  await site.recover(heir);
  await site.startAlone(heir);

  await keepData(majority);
  await allWait(site, [heir], "abandoned");
});

test("a drill on a copy of an abandoned member serves, and leaves the old cluster alone", async (seed) => {
  const { site, leader, survivor } = await abandonedRecovery(seed);
  const drill = copyOn(site, survivor.volume.copy());
  await site.recover(drill, { isDrill: true });
  await site.startAlone(drill);

  await site.pass(35_000);
  await site.put(drill, "practice");
  await site.put(leader, "kept");
});

test("after witness forget, neither a member nor one that joins later stops for the old witness", async (seed) => {
  const { site, survivor, majority, recovered } = await grownRecovery(seed);
  const folder = `etcd-witness-${formatId(survivor.member!.membership.oldWitnesses[0]!.id)}`;
  assert.equal((await new Terminal(site.world).etcdctlAt([survivor], ["witness", "forget", folder])).code, 0);
  await keepData(majority);
  await site.logged(overruled);

  recovered[2]!.replaceVolume();
  await site.pass(45_000);
  assert.ok(recovered.every(({ member }) => member?.serving));
});

test("old members that overrule the fence during an outage of the store stop the recovered cluster later, even without a witness", async (seed) => {
  const { site, leader, majority, recovered } = await grownRecovery(seed);
  const { cutOff } = site.world.storage;
  for (const { host } of majority) cutOff.add(host);
  await keepData(majority);
  await site.logged(/automatic action failed .*replace-witness/);
  assert.match(await problemsAt(site, leader), /cannot overrule the fence/);
  await site.finish(leader.member!.witness.remove());

  cutOff.clear();
  await allWait(site, recovered, "abandoned");
  await site.put(leader, "kept");

  await keepData(recovered);
  await allWait(site, majority);
});

test("members that were down while one of them was recovered from an abandonment do not serve beside it", async (seed) => {
  const { site, survivor, majority, recovered } = await grownRecovery(seed);
  const others = recovered.slice(1);
  for (const machine of others) machine.stop();
  await keepData(majority);
  await allWait(site, [survivor], "abandoned");
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);

  site.isolate(survivor);
  for (const machine of others) machine.start();
  await allWait(site, others);
});

test("after a long hang of the old witness, an abandoned cluster stops as soon as after a short one", async (seed) => {
  const { site, survivor, majority, recovered } = await grownRecovery(seed);
  const { storage } = site.world;
  for (const machine of [...majority, ...recovered.slice(1)]) machine.stop();
  storage.cutOff.add(survivor.host);
  storage.witnessLatencyMs = 5_000;
  for (let minute = 0; minute < 5; minute++) await site.pass(60_000);
  assert.match(await problemsAt(site, survivor), /cannot read the old witness.*etcdctl witness forget etcd-witness-/);

  // Let the read that doctor has started fail too.
  await site.pass(6_000);
  storage.heal();
  await keepData(majority);
  for (const machine of majority) machine.start();
  await site.logged(overruled);
  await site.pass(15_000);
  assert.equal(survivor.process?.waiting?.code, "abandoned");
});

test("old members that have kept their data twice do not follow the second recovery, although the first had accepted their loss", async (seed) => {
  const { site, leader, majority, recovered } = await abandonedRecovery(seed);
  const heir = recovered[1]!;
  await site.put(leader, "kept");
  await site.recover(heir, { acceptsLoss: true });
  await site.startAlone(heir);
  await allWait(site, majority);

  // Let them meet the heir at the address of their former member, before it has read their next overruling.
  const [survivor] = recovered as [Machine];
  for (const machine of recovered) machine.stop();
  heir.host = survivor.host;
  heir.flags = () => [];
  site.world.storage.cutOff.add(heir.host);
  await site.startAlone(heir);
  site.isolate();
  await keepData(majority);
  await allWait(site, majority, "generation");
});

test("followers that have overruled the fence stop the recovered cluster, although their leader cannot read the witness", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  const followers = majority.filter((one) => one !== leader);

  // Give the member which will not read the fence the longest log, so that it leads again.
  for (const machine of followers) machine.stop();
  site.world.write(leader);
  await site.pass(100);
  site.stopAll();
  site.world.storage.cutOff.add(leader.host);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  for (const machine of majority) machine.start();
  await allWait(site, followers);

  for (const machine of followers) machine.stop();
  await keepData(followers);
  for (const machine of followers) machine.start();
  await allWait(site, [survivor], "abandoned");
  assert.equal(leader.member?.isLeader, true);
});

test("doctor warns of an old witness that hangs, before any read has timed out", async (seed) => {
  const { site, survivor } = await grownRecovery(seed);
  site.world.storage.witnessLatencyMs = 60_000;
  assert.match(await problemsAt(site, survivor), /cannot read the old witness.*no response within 3 s/);
});
