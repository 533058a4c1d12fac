/** Tests quorum recovery requests, and what happens to the other members after one member is recovered. */

import assert from "node:assert/strict";
import { WalFailedError, writeDecision } from "@etcd-ts/server/testing";
import { dataDir } from "../../host/config-of.ts";
import { addForceFlag, RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

const requestPath = `${dataDir}/member/RECOVER_QUORUM`;

/** Isolates a follower, writes the key `new` on the other members, and then runs a quorum recovery on the follower. */
async function splitCluster(seed: number, { joins = true, acceptsLoss = false, usesFlag = false } = {}) {
  const cluster = await RecoverySite.start(seed, { joins });
  const { site, leader, follower } = cluster;
  site.isolate(follower);
  follower.stop();
  await site.put(leader, "new");

  if (usesFlag) addForceFlag(follower);
  else assert.equal((await site.recover(follower, { acceptsLoss })).plan?.loss, "possible");
  await site.startAlone(follower);
  return cluster;
}

for (const setup of [{ joins: true }, { joins: false }, { joins: false, usesFlag: true }]) {
  test(`after a minority is recovered, the majority waits, and recover --keep this resumes it with its writes (${JSON.stringify(setup)})`, async (seed) => {
    const { site, leader, follower, second } = await splitCluster(seed, setup);
    site.isolate();
    for (const machine of [leader, second]) await site.waits(machine, "generation");

    follower.stop();
    for (const { volume } of [leader, second]) await writeDecision(volume.disk, dataDir, "keepData");
    await site.put(leader, "later");
    assert.ok(site.has(leader, "new"));
  });
}

test("a majority that has kept its data waits again if the abandoned survivor returns, so that they do not both lead", async (seed) => {
  const { site, leader, follower, second } = await splitCluster(seed);
  const keepData = async () => {
    for (const machine of [leader, second]) await site.until(() => machine.process?.waiting?.code === "generation");
    follower.stop();
    for (const { volume } of [leader, second]) await writeDecision(volume.disk, dataDir, "keepData");
  };
  site.isolate();
  await keepData();
  await site.put(leader, "later");

  follower.start();
  await keepData();
  await site.put(leader, "last");
  assert.ok(site.has(leader, "new") && site.has(leader, "later"));
});

test("after a recovery, members with a newer write wait for recover --keep cluster, even if they do not know that it was committed", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  follower.stop();
  await site.put(leader, "new");
  site.stopAll();
  await site.recover(follower);
  await site.startAlone(follower);

  for (const machine of [leader, second]) {
    machine.start();
    await site.waits(machine, "generation");
    await writeDecision(machine.volume.disk, dataDir, "rejoin");
  }
  await site.startAll();
  assert.equal(site.has(leader, "new"), false);
  assert.equal(leader.member!.membership.generations.length, 1);
});

test("the other members discard their newer writes and rejoin automatically if the recovery accepted the loss", async (seed) => {
  const { site, leader } = await splitCluster(seed, { acceptsLoss: true });
  site.isolate();
  await site.startAll();
  assert.equal(site.has(leader, "new"), false);
});

test("members that have no newer writes rejoin automatically after each of two consecutive recoveries", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  for (const survivor of [follower, second]) {
    await site.put(leader, survivor.name);
    await site.pass(100);
    site.stopAll();
    await site.recover(survivor);
    await site.startAll();
    assert.ok(site.has(leader, survivor.name));
  }
  assert.equal(leader.member!.membership.generations.length, 2);
});

for (const hasMore of [false, true]) {
  test(`after a recovery, old members ${hasMore ? "with" : "without"} newer writes do not start, even if --join omits the survivor`, async (seed) => {
    const { site, leader, follower, second } = await RecoverySite.start(seed);
    follower.stop();
    if (hasMore) await site.put(leader, "new");
    site.stopAll();
    await site.recover(follower);
    await site.startAlone(follower);
    await site.pass(1_000);

    site.log.length = 0;
    for (const machine of [leader, second]) {
      const flags = machine.flags();
      machine.flags = () => [...flags, `--join=${leader.peerUrl},${second.peerUrl}`];
      machine.start();
    }
    for (const machine of [leader, second]) {
      if (hasMore) await site.waits(machine, "generation");
      else await site.logged(new RegExp(`${machine.name}@\\S+ set the old data aside`));
    }

    const log = site.log.join("\n");
    assert.doesNotMatch(log, /starting local member|elected leader/);
    if (hasMore) assert.match(log, /etcdutl recover --data-dir \/data --keep cluster/);
  });
}

test("a recovered member keeps serving after the old generation's leader has removed it from the old cluster", async (seed) => {
  const { site, leader, follower } = await splitCluster(seed);
  await site.put(follower, "recovered");
  await site.pass(6_000);
  const outcome = await site.finish(leader.member!.cluster.changes.remove(follower.member!.memberId));
  assert.ok(!(outcome instanceof Error));

  follower.stop();
  site.isolate();
  await site.startAlone(follower);
  assert.ok(site.has(follower, "recovered"));
});

test("if two members were recovered separately, the one that starts while the other runs waits for an operator", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed);
  for (const survivor of [leader, follower]) {
    site.stopAll();
    await site.recover(survivor);
    await site.startAlone(survivor);
  }
  leader.start();
  await site.waits(leader, "generation");
});

test("a quorum recovery request is canceled if the log has advanced since, if it is for another member, or if its file is truncated", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  await site.recover(follower);
  const request = follower.volume.disk.contents(requestPath);
  await site.startAll();
  await site.put(follower, "new");

  site.stopAll();
  for (const { volume } of [follower, second]) volume.disk.place(requestPath, request);
  leader.volume.disk.place(requestPath, request.slice(0, 9));
  await site.startAll();
  assert.equal(site.log.filter((line) => /canceled the quorum recovery.*was requested for/.test(line)).length, 3);
  assert.deepEqual(leader.member!.membership.generations, []);
});

test("a leftover recovery request is canceled if peers that start at the same time have newer writes", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed);
  await site.recover(follower);
  await site.put(leader, "new");
  site.stopAll();

  await site.startAll();
  await site.logged(/canceled the quorum recovery.*has writes that this one lacks/);
  assert.ok(site.has(follower, "new"));
});

test("a recovery that is interrupted by a power cut at any step still records exactly one new generation", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed, { size: 2 });
  site.stopAll();
  await site.recover(follower, { acceptsLoss: true });
  const image = follower.volume;
  follower.expectedExits.push({ name: "power cut", errorClass: WalFailedError });

  let isCut = true;
  for (let step = 1; isCut; step++) {
    follower.volume = image.copy();
    const { disk } = follower.volume;
    disk.cutPowerAt(disk.operationCount + step);
    follower.start();
    await site.until(() => disk.isOff || follower.member !== undefined);
    isCut = follower.member === undefined;

    follower.stop({ isPowerCut: true });
    await site.startAlone(follower);
    assert.deepEqual(
      follower.member!.membership.generations.map(({ loss }) => loss),
      ["accepted"],
    );
    follower.stop();
  }
});

test("a leftover --force-new-cluster does not remove the members that have joined since", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { size: 2, joins: false });
  site.stopAll();
  addForceFlag(leader);
  await site.startAlone(leader);
  follower.flags = () => [`--join=${leader.peerUrl}`, "--initial-cluster-token=production"];
  await site.startAll();

  leader.stop();
  await site.startAll();
  await site.logged(/--force-new-cluster is left over/);
  assert.equal(leader.member!.membership.generations.length, 1);
});

test("a leftover --force-new-cluster is ignored after a power cut, although no other member responds", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed, { joins: false });
  site.stopAll();
  addForceFlag(leader);
  await site.startAlone(leader);
  for (const machine of [follower, second]) {
    machine.flags = () => [`--join=${leader.peerUrl}`, "--initial-cluster-token=production"];
    machine.replaceVolume();
  }
  await site.startAll();

  site.stopAll();
  leader.start();
  await site.logged(/--force-new-cluster is left over/);
  await site.startAll();
  assert.equal(leader.member!.membership.generations.length, 1);
});

test("a dry run reports whether the backup has newer data, and writes no recovery request", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  await site.pass(10_000);
  follower.stop();
  await site.put(leader, "new");
  await site.pass(10_000);
  site.stopAll();

  const behind = await site.recover(follower, { isDryRun: true });
  assert.equal(behind.plan?.loss, "likely");
  assert.match(behind.lines.join("\n"), /Backup: HAS MORE, up to index \d+ \(revision 3,/);
  assert.equal(await follower.volume.disk.stat(requestPath), undefined);

  const current = await site.recover(leader, { isDryRun: true });
  assert.match(current.lines.join("\n"), /Backup: has nothing more/);
});

test("a dry run of a quorum recovery names the backup timeline that an earlier recovery on another member began", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  await site.pass(10_000);
  site.stopAll();

  await site.recover(leader);
  await site.startAlone(leader);
  await site.put(leader, "new");
  await site.pass(10_000);
  leader.stop();

  const { lines } = await site.recover(follower, { isDryRun: true });
  assert.match(lines.join("\n"), /Backup: HAS OTHER WRITES on timeline \w+\//);
});

test("a member that restarts without a quorum reports that its backup has not started because it has not caught up with a leader", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { hasBackup: true });
  site.stopAll();
  leader.start();
  await site.until(() => leader.member !== undefined);
  await site.pass(5_000);

  assert.match(leader.member!.backupStatus()!.error!, /has not caught up with a leader/);
});

test("recovering a former leader reports that writes after its commit index are lost, even though its own log is longer", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed);
  const commit = leader.member!.appliedIndex;
  site.isolate(leader);
  for (let count = 0; count < 5; count++) site.world.write(leader);
  await site.pass(5_000);
  await site.put(follower, "new");

  const { plan, lines } = await site.recover(leader);
  assert.ok(plan!.index > follower.member!.appliedIndex);
  assert.match(lines.join("\n"), new RegExp(`committed up to index ${commit}\\.`));

  await site.startAlone(leader);
  site.isolate();
  await site.waits(follower, "generation");
});

for (const archive of ["reachable", "unreachable"]) {
  test(`a quorum recovery begins exactly one new backup timeline if the archive is ${archive} until the next restart`, async (seed) => {
    const { site, leader } = await RecoverySite.start(seed, { hasBackup: true });
    const { storage } = site.world;
    const sharedRevision = leader.member!.store.currentRevision;
    const restart = async () => {
      leader.stop();
      await site.startAlone(leader);
      await site.pass(3_000);
    };

    site.stopAll();
    if (archive === "unreachable") storage.cutOff.add(leader.host);
    await site.recover(leader);
    await site.startAlone(leader);
    await site.put(leader, "new");

    storage.heal();
    await restart();
    await restart();
    const branches = (await storage.archive.timelines()).flatMap(({ parent }) => parent ?? []);
    assert.equal(branches.length, 1);
    assert.ok(branches[0]!.revision <= sharedRevision, "the old timeline does not have the later write");
  });
}
