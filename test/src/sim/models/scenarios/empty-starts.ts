/** Tests empty members that must not start a cluster, although all of them are empty. */

import assert from "node:assert/strict";
import { Machine } from "../operations/machine.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

/** Returns machines whose disks are all new, with `--bootstrap-from-backup`. They are stopped. */
async function lostCluster(seed: number, { size = 2, hasBackup = true } = {}) {
  const cluster = await RecoverySite.start(seed, { size, hasBackup });
  const { site } = cluster;
  await site.finish(Promise.all(site.world.machines.map((machine) => machine.shutDown())));
  site.world.restoresItself = hasBackup;
  for (const machine of site.world.machines) {
    machine.replaceVolume();
    machine.stop();
  }
  return cluster;
}

/** Starts all machines, and asserts that none runs a member after `forMs`. */
async function assertNoCluster(site: RecoverySite, forMs = 40_000): Promise<void> {
  const { machines } = site.world;
  for (const machine of machines) machine.start();
  await site.pass(forMs);
  assert.deepEqual(
    machines.filter(({ member }) => member !== undefined).map(({ name }) => name),
    [],
  );
}

function addFlag(machine: Machine, flag: string): void {
  const { flags } = machine;
  machine.flags = () => [...flags(), flag];
}

for (const other of ["has data", "cannot be read"]) {
  test(`a member whose backup looks empty bootstraps nothing while that of a peer ${other}`, async (seed) => {
    const { site } = await lostCluster(seed);
    const { storage, machines } = site.world;
    storage.unmounted.set(machines[0]!.host, new Map());
    if (other === "cannot be read") storage.cutOff.add(machines[1]!.host);
    await assertNoCluster(site);

    storage.heal();
    await site.startAll();
    assert.ok(site.has(machines[0]!, "old"));
  });
}

test("members do not bootstrap an empty cluster beside one that is to restore a backup", async (seed) => {
  const { site } = await lostCluster(seed);
  const [first] = site.world.machines as [Machine];
  const { flags } = first;
  first.flags = () => flags().filter((flag) => flag !== "--bootstrap-from-backup");
  await assertNoCluster(site);
});

for (const flag of ["--initial-cluster-token=staging", "--bootstrap-expect=3", "--bootstrap-expect=1"]) {
  test(`two empty members do not bootstrap together if one has ${flag}`, async (seed) => {
    const { site } = await lostCluster(seed, { hasBackup: false });
    addFlag(site.world.pick(site.world.machines), flag);
    await assertNoCluster(site, 15_000);
  });
}

test("empty members do not bootstrap while they are fewer than expected", async (seed) => {
  const { site } = await lostCluster(seed, { hasBackup: false });
  for (const machine of site.world.machines) addFlag(machine, "--bootstrap-expect=3");
  await assertNoCluster(site, 15_000);
});

test("empty members whose --join lists overlap bootstrap only the cluster on which all its members agree", async (seed) => {
  const { site } = await lostCluster(seed, { size: 4, hasBackup: false });
  const [first, second, third, fourth] = site.world.machines as [Machine, Machine, Machine, Machine];
  const list = (machine: Machine, peers: readonly Machine[]) => {
    addFlag(machine, `--join=${peers.map(({ peerUrl }) => peerUrl).join()}`);
    addFlag(machine, "--bootstrap-expect=3");
  };
  list(first, [first, third, fourth]);
  for (const machine of [second, third, fourth]) list(machine, [second, third, fourth]);

  site.log.length = 0;
  for (const machine of site.world.machines) machine.start();
  await site.pass(15_000);
  assert.equal(new Set(site.world.machines.flatMap(({ member }) => member?.clusterId ?? [])).size, 1);
  assert.doesNotMatch(site.log.join("\n"), /m0@\S+ bootstrapping/);
});

test("a removed member does not bootstrap a new cluster with peers that have lost their disks", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  await site.pass(5_000);
  const { memberId } = follower.member!;
  follower.stop();
  await site.finish(leader.member!.cluster.changes.remove(memberId, { cause: "automatic" }));
  follower.start();
  await site.logged(/set the old data aside/);

  for (const machine of [leader, second]) machine.replaceVolume();
  await assertNoCluster(site, 75_000);
});

test("an outage of the backup does not make a running cluster look silent to an empty one", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { world } = site;
  world.restoresItself = true;
  const other: Machine = new Machine(world, { name: "x", host: world.newHost(), flags: () => world.flagsFor([other]) });
  await site.pass(12_000);
  other.start();
  await site.logged(/checking that no cluster still writes/);

  for (const { host } of [leader, other]) world.storage.cutOff.add(host);
  for (let minute = 0; minute < 3; minute++) await site.pass(60_000);
  world.storage.cutOff.delete(other.host);
  await site.pass(40_000);
  world.storage.heal();
  await site.pass(30_000);
  assert.equal(other.member, undefined);
});
