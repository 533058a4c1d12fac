/**
 * Tests quorum recovery of two members with a witness. Also tests restarts of the witness holder after its data was
 * lost or reverted.
 */
import assert from "node:assert/strict";
import { Volume } from "../../host/volume.ts";
import { Terminal } from "../operations/terminal.ts";
import { addForceFlag, RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { degradedPair, outdatedImage, pair, problemsAt } from "./witness-site.ts";

for (const way of ["tool", "flag"]) {
  test(`quorum recovery (${way}) keeps the last write of a two-member cluster after a power cut and the loss of the witness`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed, pair);
    await site.put(leader, "last");
    site.stopAll();
    site.world.storage.cutOff.add(follower.host);

    if (way === "flag") addForceFlag(follower);
    else assert.equal((await site.recover(follower)).plan?.loss, "possible");
    await site.startAlone(follower);
    assert.ok(site.has(follower, "last"));
  });
}

test("after a quorum recovery without data loss, the other member cannot become leader through the witness, and its own recovery is refused", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  site.stopAll();
  assert.equal((await site.recover(follower)).plan?.loss, "none");
  await site.startAlone(follower);

  site.isolate(follower);
  leader.start();
  await site.pass(20_000);
  assert.equal(leader.member!.leaderId, 0n);
  assert.match((await site.recover(leader)).plan!.refusal!, /already recovered on member/);
});

test("a quorum recovery that promised no data loss is canceled if the other member has run alone since the recovery was requested", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  site.stopAll();
  await site.recover(follower);
  leader.start();
  await site.put(leader, "new");
  leader.stop();

  follower.start();
  await site.logged(/canceled the quorum recovery/);
  await site.startAll();
  assert.ok(site.has(follower, "new"));
});

test("recover and --force-new-cluster refuse a recovery while the witness holder is running", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  assert.equal((await site.recover(follower)).outcome, "refused");

  addForceFlag(follower);
  follower.start();
  await site.logged(/canceled the quorum recovery.*is running and holds the witness/);
  await site.put(leader, "later");

  await site.pass(1_000);
  site.stopAll();
  follower.start();
  await site.logged(/--force-new-cluster is left over/);
});

test("a recovery without the witness holder reports a likely loss, and the holder waits for an operator when it returns", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  leader.stop();
  assert.equal((await site.recover(follower)).plan?.loss, "likely");
  await site.startAlone(follower);

  site.isolate();
  leader.start();
  await site.waits(leader, "generation");
});

for (const state of ["empty", "reverted"]) {
  test(`no leader is elected while the witness holder's disk is ${state}, until the holder has its data back`, async (seed) => {
    const { site, leader, follower } = await degradedPair(seed);
    const image = state === "empty" ? new Volume(site.world.random) : leader.volume.copy();
    await site.pass(12_000);
    await site.put(leader, "last");

    const { volume } = leader;
    leader.replaceVolume(image);
    await site.pass(8_000);
    site.isolate();
    follower.start();
    await site.pass(20_000);
    assert.equal(site.world.leaders.length, 0);
    await site.logged(/cannot elect a leader/);

    leader.replaceVolume(volume);
    await site.startAll();
    assert.ok(site.has(follower, "last"));
  });
}

test("doctor names a holder of the witness that has returned with --join and an empty disk", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, joins: true });
  follower.stop();
  await site.put(leader, "new");
  leader.replaceVolume();
  follower.start();
  await site.pass(10_000);

  const { findings } = await new Terminal(site.world).doctor();
  const messages = findings.map(({ message }) => message).join("\n");
  assert.match(messages, new RegExp(`${leader.name} waits for an operator: its data directory is empty`));
  assert.match(messages, new RegExp(`${leader.name} holds the witness's vote`));
  assert.doesNotMatch(messages, /Start or reconnect/);
});

test("doctor advises a recovery if the holder returns empty, even if the other member's token is outdated", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const image = await outdatedImage(site, follower);
  follower.stop();
  await site.put(leader, "new");

  leader.replaceVolume();
  await site.pass(8_000);
  follower.replaceVolume(image);
  await site.logged(/cannot elect a leader/);
  await site.pass(5_000);

  const { findings } = await new Terminal(site.world).doctor();
  assert.match(findings.flatMap(({ commands }) => commands).join("\n"), /etcdutl recover --data-dir \/data {2}#/);
});

test("two members that restart together elect a leader even if the witness does not respond", async (seed) => {
  const { site, follower } = await degradedPair(seed);
  site.stopAll();
  site.isolate();
  site.world.storage.witnessLatencyMs = 1e9;

  await site.startAll();
  assert.ok(site.has(follower, "new"));
});

for (const role of ["leader", "follower"] as const) {
  test(`no leader is elected if a ${role}'s disk is reverted to just before it became the witness holder`, async (seed) => {
    const { site, ...roles } = await RecoverySite.start(seed, pair);
    const holder = roles[role];
    const other = role === "leader" ? roles.follower : roles.leader;
    const image = holder.volume.copy();
    other.stop();
    await site.put(holder, "new");

    // A follower's reverted disk is detected by the term in the witness record. A leader's is detected only after a
    // periodic witness check has replaced the leader's token, so wait for one.
    if (role === "leader") await site.pass(500);
    holder.replaceVolume(image);
    other.start();
    await site.waits(holder, "reverted-holder");
    assert.equal(site.world.leaders.length, 0);
  });
}

test("a leader that restarts at once on a reverted disk does not use the witness to outvote its running follower", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const image = leader.volume.copy();
  await site.put(leader, "new");

  leader.replaceVolume(image);
  await site.pass(5_000);
  assert.ok(follower.member?.isLeader && site.has(leader, "new"));
});

for (const [code, hasLaterWrite] of [
  ["generation", true],
  ["reverted", false],
] as const) {
  test(`after recovery from an image of the witness holder, its real disk waits for an operator (${code}) and never follows the new leader`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, joins: true });
    follower.stop();
    await site.put(leader, "new");
    const image = leader.volume.copy();
    await site.pass(12_000);
    if (hasLaterWrite) await site.put(leader, "last");
    leader.stop();

    const realDisk = leader.volume;
    leader.volume = image;
    await site.recover(leader);
    await site.startAlone(leader);
    follower.start();
    await site.until(() => follower.member?.membership.generations.length === 1);

    leader.replaceVolume(realDisk);
    await site.waits(leader, code);
    assert.equal((await realDisk.walText()).includes("last"), hasLaterWrite);
  });
}

test("quorum recovery on a quarantined member reports a possible data loss, even where it would otherwise report none", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1 });
  leader.stop();
  assert.equal((await site.recover(leader, { isDryRun: true })).plan?.loss, "none");

  leader.volume.disk.place("/data/member/quarantine.json", new TextEncoder().encode('{"code":"generation"}'));
  const { plan } = await site.recover(leader, { isDryRun: true });
  assert.equal(plan?.loss, "possible");
  assert.match(plan.lines.join(" "), /may have gone on with another timeline/);
});

test("a quorum recovery request is canceled if the backup has gained writes since etcdutl reported the possible loss", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  assert.equal((await site.recover(follower)).plan?.loss, "possible");
  await site.put(leader, "new");
  await site.pass(5_000);
  site.stopAll();

  follower.start();
  await site.logged(/canceled the quorum recovery.*can now lose more writes/);
  await site.startAll();
  assert.ok(site.has(follower, "new"));
});

test("a quorum recovery request is canceled if a backup that already had more has grown again", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  follower.stop();
  site.isolate(follower);
  await site.put(leader, "new");
  await site.pass(5_000);
  assert.equal((await site.recover(follower)).plan?.loss, "likely");

  await site.put(leader, "later");
  await site.pass(5_000);
  follower.start();
  await site.logged(/canceled the quorum recovery.*can now lose more writes/);
});

test("a witness holder with a reverted disk advises to list the choices, and to join only once there is a leader", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, joins: true });
  follower.stop();
  await site.put(leader, "new");
  const image = leader.volume.copy();
  await site.pass(12_000);

  leader.replaceVolume(image);
  await site.waits(leader, "reverted-holder");
  assert.equal(leader.process?.waiting?.command, "etcdutl recover --data-dir /data");

  await site.recover(follower);
  await site.startAlone(follower);
  await site.until(() => leader.process?.waiting?.command === "etcdutl recover --data-dir /data --keep cluster");
});

test("a member left behind by a quorum recovery advises to join only while the recovered cluster has a leader", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, joins: true });
  follower.stop();
  await site.put(leader, "new");
  leader.stop();
  await site.recover(follower);
  await site.startAlone(follower);

  leader.start();
  await site.until(() => leader.process?.waiting?.command === "etcdutl recover --data-dir /data --keep cluster");
  follower.stop();
  await site.until(() => leader.process?.waiting?.command === "etcdutl recover --data-dir /data");
});

test("a second recovery is canceled while the first writes to the backup, and doctor says so", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  site.stopAll();
  site.isolate(follower);
  await site.recover(leader);
  await site.startAlone(leader);
  await site.pass(5_000);

  assert.equal((await site.recover(follower)).outcome, "scheduled");
  await site.put(leader, "new");
  await site.pass(5_000);
  follower.start();
  await site.logged(/canceled the quorum recovery.*another cluster has written to the backup/);
  await site.until(() => follower.process?.isListening === true);
  assert.match(await problemsAt(site, follower), /its start has canceled the quorum recovery/);
});
