/**
 * Tests the responses to single operator mistakes. The operator model checks that a healthy status is accurate; these
 * tests check that the status is healthy when it should be.
 */

import assert from "node:assert/strict";
import { chooseTimeline, nobody, obsoleteTimelines, standingOf } from "@etcd-ts/server/testing";
import { operatorActions } from "../backup-operator/operator-actions.ts";
import { isGreen, OperatorWorld } from "../backup-operator/operator-world.ts";
import { intervalMs, readingOf, type Site } from "../backup-operator/site.ts";
import { checked, test } from "./scenario.ts";

const yearMs = 365 * 86_400_000;
const statusOf = (site: Site, at = 0) => site.hosts[at]!.process!.member!.backupStatus()!;

/** Starts a production cluster with an encrypted backup, and writes to it. */
async function fixture(seed: number, size = 1) {
  const world = checked(new OperatorWorld(seed));
  world.keys = ["key0"];
  world.archive.keys = world.keys;
  const production = world.addSite("production", size);
  world.production = production;
  const idle = (intervals: number) => world.until(() => false, intervals);
  const write = async (site = production) => {
    const { length } = site.acknowledged;
    await world.until(() => site.hosts.every(({ process }) => process?.isListening && process.member?.serving), 50);
    site.write();
    await idle(5);
    assert.equal(site.acknowledged.length, length + 1);
  };
  const act = async (name: string) => {
    await operatorActions[name]!(world);
    await idle(20);
    return world.sites.at(-1)!;
  };
  const standings = async () => (await world.archive.timelines()).map((one, _, all) => standingOf(one, all));
  production.start();
  assert.ok(await world.until(() => production.hosts.every(isGreen), 50));
  await write();
  return { world, production, idle, write, act, standings };
}

test("a restore defaults to production's timeline, not a restore drill's, even if production is idle or was killed", async (seed) => {
  const { world, production, write, act, standings } = await fixture(seed);
  const drill = await act("drill");
  await write(drill);
  assert.match(statusOf(drill).error!, /is not the default, because the production record names/);
  assert.equal(statusOf(production).error, undefined);
  production.kill(production.hosts[0]!);
  assert.deepEqual(await standings(), ["default", "side branch"]);
  assert.match(readingOf((await world.archive.restore()).state).value, /^production/);
});

test("a cluster restored beside a running one is not green at any time before it has that one's response", async (seed) => {
  const { world, production } = await fixture(seed);
  await operatorActions["drill"]!(world);
  const drill = world.sites.at(-1)!;
  production.hosts[0]!.isCutOffFromArchive = true;
  assert.equal(await world.until(() => drill.hosts.some(isGreen), 5), false);
  assert.match(statusOf(drill).error!, /checking that no other cluster|has not been compared/);

  production.hosts[0]!.isCutOffFromArchive = false;
  assert.equal(await world.until(() => drill.hosts.some(isGreen), 20), false);
  assert.match(statusOf(drill).error!, /is not the default, because the production record names/);
});

test("a restore drill's timeline is a side branch even if the first heartbeat that announces the drill to production is lost", async (seed) => {
  const { world, act, standings } = await fixture(seed);
  const { objects } = world.archive;
  const set = objects.set.bind(objects);
  objects.set = (name, bytes) => {
    if (!new TextDecoder().decode(bytes).includes('"notice"')) return set(name, bytes);
    objects.set = set;
    return objects;
  };
  await act("drill");
  assert.deepEqual(await standings(), ["default", "side branch"]);
});

test("a restored cluster's timeline becomes the default; if the old cluster returns and takes a write, an operator must choose one", async (seed) => {
  const { world, production, idle, write, act, standings } = await fixture(seed);
  const restored = await act("restore after a disaster");
  assert.deepEqual([await standings(), statusOf(restored).error], [["superseded", "default"], undefined]);
  await idle(130);
  production.start();
  await idle(20);
  assert.deepEqual([await standings(), statusOf(restored).error], [["superseded", "default"], undefined]);
  await write();
  await idle(130);
  for (const site of [production, restored])
    assert.match(statusOf(site).error!, /set-default '\S+' --timeline [0-9a-f]+\/\d{8}T/);
  await act("set the default");
  assert.equal(statusOf(restored).error, undefined);
  assert.match(statusOf(production).error!, /is not the default/);
  const obsolete = async (ageMs: number) => {
    const all = await world.archive.timelines();
    return obsoleteTimelines(chooseTimeline(all, undefined), all, { nowMs: Number.POSITIVE_INFINITY, ageMs });
  };
  assert.deepEqual(await obsolete(30_000), [], "a cluster that still runs is not pruned");
  production.kill(production.hosts[0]!);
  await idle(250);
  assert.deepEqual(
    (await obsolete(30_000)).map(({ parent }) => parent),
    [undefined],
  );
});

test("when a clone of production uploads to the same archive, production, the clone and the replica all report the conflict", async (seed) => {
  const { production, act } = await fixture(seed);
  const replica = await act("add a replica");
  const clone = await act("clone");
  for (const problem of [
    statusOf(production).error,
    statusOf(clone).error,
    replica.members[0]!.replica.status().problem,
  ])
    assert.match(problem!, /two copies of the cluster/);
  production.hosts[0]!.keys = ["key1"];
  await act("wait");
  for (const site of [production, clone])
    assert.match(statusOf(site).error!, /set-default/, "a new key decides nothing");
});

test("if a clone boots before production, a restore warns and a promotion needs --force, until an operator has chosen", async (seed) => {
  const { world, production, idle, write, act, standings } = await fixture(seed);
  const { replica } = (await act("add a replica")).members[0]!;
  await world.finish(production.stop(production.hosts[0]!));
  const clone = await act("clone");
  await write(clone);
  production.start();
  await idle(30);
  await write();
  assert.deepEqual(await standings(), ["default", "side branch"]);

  const warnings = async () => {
    (await world.archive.restore()).close();
    return world.archive.warnings.splice(0).join();
  };
  const diverged = /diverged.* from production\d\/m1\. /;
  assert.match(await warnings(), diverged);
  assert.match(statusOf(clone).error!, diverged);
  await assert.rejects(world.archive.verify(), diverged);
  await assert.rejects(world.finish(replica.promote(nobody, { force: false, bumpRevision: 0 })), diverged);

  clone.hosts[0]!.keys = ["key1"];
  world.archive.keys = ["key1", "key0"];
  await idle(30);
  assert.match(await warnings(), diverged, "a new key decides nothing");

  for (const site of [clone, production]) {
    world.production = site;
    await act("set the default");
    assert.equal(await warnings(), "");
    assert.ok(readingOf((await world.archive.restore()).state).value.startsWith(site.name));
  }
});

test("an empty cluster beside a lost cluster's backup advises a restore, and a cluster restored from a file does not", async (seed) => {
  const { world, production, write, act } = await fixture(seed);
  const lost = statusOf(production).timeline;
  const empty = await act("wipe and bootstrap");
  await write(empty);
  assert.match(statusOf(empty).error!, new RegExp(`snapshot restore '\\S+' --timeline ${lost} --backup-key-file`));
  assert.doesNotMatch(statusOf(empty).error!, /set-default '/);

  assert.match(statusOf(await act("restore from a file")).error!, /set-default '/);
  assert.equal((await world.archive.timelines()).length, 3);
});

test("a leader without the backup key reports that it is missing, and another member takes over the backup", async (seed) => {
  const { world, production, idle, write } = await fixture(seed, 3);
  const at = production.hosts.findIndex(({ process }) => process!.member!.isLeader);
  production.hosts[at]!.keys = [];
  await write();
  await idle(40);
  assert.match(statusOf(production, at).error!, /has no --backup-key-file/);
  assert.equal(production.hosts.filter(isGreen).length, 2);
  await world.check();
  assert.deepEqual(world.complaints, []);
  assert.deepEqual(readingOf((await world.archive.restore()).state), readingOf(production.members[0]!));
});

test("a backup key rotation keeps the timeline and its restore points, and a replica without the new key reports the missing key", async (seed) => {
  const { world, production, idle, write, act, standings } = await fixture(seed);
  const replica = await act("add a replica");
  const { replica: role } = replica.members[0]!;
  production.hosts[0]!.keys = ["key1", "key0"];
  await idle(5).then(() => write());
  await idle(30);
  assert.match(role.status().problem, /needs key key1/);
  await assert.rejects(world.finish(role.promote(nobody, { force: false, bumpRevision: 0 })), /--force/);
  replica.hosts[0]!.keys = ["key1", "key0"];
  await idle(30);
  assert.deepEqual([role.status().problem, role.status().revision], ["", 3]);
  world.archive.keys = ["key1", "key0"];
  assert.equal((await world.archive.restore({ toRevision: 2 })).point.revision, 2);
  assert.deepEqual(await standings(), ["default"]);
});

test("replacing the backup key without keeping the old one starts a new timeline, which a replica with the new key follows", async (seed) => {
  const { world, production, idle, write, act, standings } = await fixture(seed);
  const replica = await act("add a replica");
  for (const site of [production, replica]) site.hosts[0]!.keys = ["key1"];
  await idle(5).then(() => write());
  await idle(40);
  world.archive.keys = ["key1"];
  await world.archive.verify();
  assert.deepEqual([await standings(), statusOf(production).error], [["superseded", "default"], undefined]);
  assert.deepEqual(readingOf(replica.members[0]!), readingOf(production.members[0]!));
  assert.equal(replica.members[0]!.replica.status().problem, "");
});

for (const suffix of [".segment", ".part", ".checkpoint"]) {
  test(`the archive of an idle cluster becomes restorable again after a ${suffix} object is deleted`, async (seed) => {
    const { world, production, idle } = await fixture(seed);
    world.archive.objects.delete(world.archive.names(suffix)[0]!);
    await idle(20);
    assert.deepEqual(readingOf((await world.archive.restore()).state), readingOf(production.members[0]!));
  });
}

for (const wallOffsetMs of [yearMs, -yearMs]) {
  test(`a member that restarts with its clock off by ${wallOffsetMs} ms does not prune old restore points`, async (seed) => {
    const { world, production, idle, write } = await fixture(seed);
    const [host] = production.hosts;
    await idle(55);
    production.kill(host!);
    host!.wallOffsetMs = wallOffsetMs;
    production.start();
    await idle(15).then(() => write());
    host!.wallOffsetMs = 0;
    await idle(45);
    assert.equal((await world.archive.restore({ toRevision: 1 })).point.revision, 1);
  });
}

test("an idle primary's heartbeats bound a replica's lag; once the primary stops, the lag grows and primaryMayRun is false", async (seed) => {
  const { world, production, idle, act } = await fixture(seed);
  const { replica } = (await act("add a replica")).members[0]!;
  await idle(130);
  assert.ok(replica.status().lagMs <= 65 * intervalMs && replica.status().primaryMayRun);
  await world.finish(production.stop(production.hosts[0]!));
  await idle(80);
  assert.ok(replica.status().lagMs >= 80 * intervalMs && !replica.status().primaryMayRun);
});

test("a busy cluster averages at most 1.3 PUT and LIST requests per upload interval, and an idle cluster or replica at most 0.1", async (seed) => {
  const { world, production, idle, act } = await fixture(seed, 3);
  for (const host of production.hosts) production.kill(host);
  production.schedule = { snapshotIntervalMs: 21_600 * intervalMs, retentionMs: 604_800 * intervalMs };
  production.start();
  const replica = await act("add a replica");
  const rates = async (pass: () => Promise<unknown>) => {
    await pass();
    for (const site of [production, replica]) site.chargedRequests = 0;
    for (let count = 0; count < 3; count++) await pass();
    return [production, replica].map(({ chargedRequests }) => chargedRequests / 180);
  };
  const [busy] = await rates(() =>
    world.until(() => {
      production.write();
      return false;
    }, 60),
  );
  assert.ok(busy! > 1 && busy! <= 1.3, `${busy} when busy`);
  for (const rate of await rates(() => idle(60))) assert.ok(rate > 0 && rate <= 0.1, `${rate} when idle`);
});
