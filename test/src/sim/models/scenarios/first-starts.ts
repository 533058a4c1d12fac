/** Scripted scenarios of bootstrapping, joining and quorum recovery, on the hosts of the joining model. */

import assert from "node:assert/strict";
import { dataDir } from "../../host/config-of.ts";
import type { JoiningHost } from "../joining/joining-host.ts";
import { JoiningWorld } from "../joining/joining-world.ts";
import { checked, test } from "./scenario.ts";

type Three = [JoiningHost, JoiningHost, JoiningHost];

function hostsOf(seed: number, count: number, options: JoiningWorld["options"] = {}) {
  const world = checked(new JoiningWorld(seed));
  const log: string[] = [];
  world.print = (line) => void log.push(line);
  world.options = { ...world.options, ...options };
  const hosts = Array.from({ length: count }, () => world.addHost()) as Three;
  const waitFor = async (condition: () => boolean, limitMs = 30_000) => {
    assert.ok(await world.until(condition, limitMs), [...log.slice(-30), ...world.complaints].join("\n"));
    assert.deepEqual(world.complaints, []);
  };
  const logged = (pattern: RegExp) => waitFor(() => log.some((line) => pattern.test(line)));
  const converge = async (limitMs?: number) => {
    for (const host of world.hosts) host.start();
    await waitFor(() => world.isConverged(), limitMs);
  };
  return { world, hosts, waitFor, logged, converge };
}

/** Returns a running cluster with one acknowledged write. */
async function clusterOf(seed: number, count: number, options: JoiningWorld["options"] = {}) {
  const setting = hostsOf(seed, count, options);
  await setting.converge();
  setting.world.write();
  await setting.world.pass(1_000);
  assert.equal(setting.world.acknowledged.length, 1);
  return setting;
}

test("members without data bootstrap only once all members listed in --join respond, and all start as voters", async (seed) => {
  const { world, hosts, logged, converge } = hostsOf(seed, 3);
  hosts[0].start();
  hosts[1].start();
  await logged(/h2:2380 cannot be asked/);
  await world.pass(10_000);
  assert.deepEqual(world.members, []);
  await converge(6_000);
  assert.deepEqual(world.actions, { bootstrap: 3 });
});

test("a member that is missing from the others' --join list waits until they have bootstrapped, and then joins as a learner", async (seed) => {
  const { world, hosts, waitFor } = hostsOf(seed, 1);
  const stray = world.addStray("a");
  stray.start();
  hosts[0].start();
  await waitFor(() => world.actions["promote"] === 1);
  assert.deepEqual(world.actions, { bootstrap: 1, "add-learner": 1, promote: 1 });
});

test("members with the same name do not bootstrap", async (seed) => {
  const { world, hosts, logged } = hostsOf(seed, 2);
  hosts[1].options = { name: "m0" };
  for (const host of hosts) host.start();
  await logged(/two members are named m0/);
  assert.deepEqual(world.members, []);
});

test("a majority with wiped disks does not bootstrap a second cluster, whether the remaining member is down or up", async (seed) => {
  const { world, hosts, logged } = await clusterOf(seed, 3);
  hosts[2].kill();
  for (const host of hosts.slice(0, 2)) {
    host.wipe();
    host.start();
  }
  await world.pass(10_000);
  hosts[2].start();
  await logged(/has no reachable leader/);
  assert.deepEqual(world.members, [hosts[2].member]);
});

test("a member that lost its disk, or only its WAL and store, returns under a new ID", async (seed) => {
  const { world, hosts, converge } = await clusterOf(seed, 3);
  const ids = hosts.map(({ member }) => member!.memberId);
  hosts[0].wipe();
  await converge(15_000);
  hosts[1].kill();
  for (const name of ["wal", "store", "snap"]) await hosts[1].disk.remove(`${dataDir}/member/${name}`);
  await converge(15_000);
  assert.deepEqual(
    hosts.map(({ member }) => ids.includes(member!.memberId)),
    [false, false, true],
  );
  assert.equal(world.missingKey(hosts[0].member!), undefined);
});

test("a new member cannot take the name of a running member, and takes it only after that member was unreachable for 30 s", async (seed) => {
  const { world, hosts, waitFor } = await clusterOf(seed, 3);
  const twin = world.addStray("m1");
  twin.start();
  await waitFor(() => twin.refusal !== undefined);
  assert.match(twin.refusal!, /is running under the name m1/);
  hosts[1].kill();
  twin.start();
  await world.pass(29_000);
  assert.equal(world.actions["replace"], undefined);
  await waitFor(() => twin.member?.serving === true, 10_000);
});

test("a new member that reuses the peer URL of a dead member under a different name does not replace that member", async (seed) => {
  const { world, hosts, logged } = await clusterOf(seed, 3);
  hosts[1].kill();
  const other = world.addStray("other");
  other.url = hosts[1].url;
  other.start();
  await logged(/member m1 .* has this peer URL/);
  await world.pass(35_000);
  assert.equal(world.actions["replace"], undefined);
});

test("a wrong advertised peer URL is refused, both when a new member joins and when an existing member changes its URL", async (seed) => {
  const { world, hosts, logged } = await clusterOf(seed, 3);
  const stray = world.addStray("a");
  stray.options = { advertisePeerUrls: ["http://typo:2380"] };
  stray.start();
  await logged(/the leader cannot reach http:..typo/);
  hosts[1].kill();
  hosts[1].options = stray.options;
  hosts[1].start();
  await logged(/typo:2380 does not lead to this member/);
  assert.deepEqual(world.actions, { bootstrap: 3 });
});

test("members that all change their peer URLs at once find each other again, and none is replaced", async (seed) => {
  const { world, hosts, converge } = await clusterOf(seed, 3);
  for (const host of hosts) {
    host.kill();
    host.url = world.newUrl();
  }
  await converge();
  assert.equal(world.actions["replace"], undefined);
});

test("a member that needs a snapshot updates its URL first, so that the snapshot can reach it", async (seed) => {
  const { world, hosts, converge } = await clusterOf(seed, 3);
  hosts[2].kill();
  hosts[2].url = world.newUrl();
  while (world.acknowledged.length < 100) {
    world.write();
    await world.pass(100);
  }
  await converge();
  await world.pass(10_000);
  assert.equal(world.actions["update-peer-urls"], 1);
  assert.equal(world.missingKey(hosts[2].member!), undefined);
});

test("a member does not start on a copy of a running member's disk", async (seed) => {
  const { world, hosts, waitFor } = await clusterOf(seed, 3);
  const copy = world.addStray("m1");
  copy.volume = hosts[1].volume.copy();
  copy.start();
  await waitFor(() => copy.refusal !== undefined);
  assert.match(copy.refusal!, /is a copy/);
});

for (const walDir of [undefined, "wal"]) {
  test(`a removed member keeps its old data and joins again, after a power cut at any step (WAL directory ${walDir})`, async (seed) => {
    const { world, hosts, waitFor, converge } = await clusterOf(seed, 3, { walDir });
    const [stays, , leaves] = hosts;
    // A removal needs peers that have been connected for five seconds.
    await world.pass(5_000);
    const { memberId } = leaves.member!;
    world.leaving.add(memberId);
    leaves.kill();
    await waitFor(() => stays.member!.serving && stays.member!.leaderId !== memberId);
    void stays.member!.cluster.changes.remove(memberId, { cause: "automatic" });
    await waitFor(() => stays.member!.membership.isRemoved(memberId));
    for (let step = 1; leaves.member === undefined; step++) {
      leaves.kill({ isPowerCut: true });
      leaves.disk.cutPowerAt(step);
      leaves.start();
      await waitFor(() => leaves.disk.isOff || leaves.member !== undefined);
    }
    leaves.kill({ isPowerCut: true });
    await converge();
    const old = (await leaves.disk.readdir(dataDir)).filter((name) => name.startsWith("removed-"));
    assert.equal(old.length, 1);
    const oldWal = await leaves.disk.readdir(walDir ?? `${dataDir}/${old[0]}/wal`);
    assert.ok(oldWal.some((name) => name.endsWith(walDir ? `.wal.${old[0]}` : ".wal")));
    assert.equal(world.actions["add-learner"], 1);
  });
}

test("if the leader has a join token file, a joining member must present a token that matches one of its lines", async (seed) => {
  const peerAuth = { tokenFile: "token", hasMutualTls: true, hasClientCertAuth: false };
  const { world, hosts, waitFor, converge } = hostsOf(seed, 1, { peerAuth });
  const place = (host: JoiningHost, text: string) => host.disk.place("token", new TextEncoder().encode(text));
  place(hosts[0], "new\r\nold\r\n");
  await converge();
  const joiner = world.addHost();
  for (const token of ["ol", "oldold", "wrong"]) {
    place(joiner, token);
    joiner.refusal = undefined;
    joiner.start();
    await waitFor(() => joiner.refusal?.includes("the join token is wrong") === true);
  }
  joiner.options = { peerAuth: { ...peerAuth, tokenFile: undefined } };
  joiner.start();
  await waitFor(() => joiner.refusal!.includes("requires a token"));
  joiner.options = {};
  place(joiner, "old\n");
  await converge();
});

test("a quorum recovery with the same --once token takes effect only once, and members with old data join the survivor", async (seed) => {
  const { world, hosts, waitFor, converge } = await clusterOf(seed, 3);
  const [survivor] = hosts;
  const recover = () => survivor.recover({ once: "first" });
  for (const host of hosts) host.kill();
  assert.equal(await recover(), "scheduled");
  survivor.start();
  await waitFor(() => survivor.member?.isLeader === true);
  await converge();
  assert.equal(world.actions["set-data-aside"], 2);
  for (const host of hosts) host.kill();
  assert.equal(await recover(), "tokenUsed");
  await converge();
  assert.equal(world.actions["recover-quorum"], 1);
  assert.equal(world.missingKey(hosts[2].member!), undefined);
});

test("quorum recovery is canceled while the cluster has a leader", async (seed) => {
  const { world, hosts, converge } = await clusterOf(seed, 3);
  hosts[0].kill();
  await world.pass(5_000);
  await hosts[0].recover();
  await converge();
  assert.deepEqual(world.actions, { bootstrap: 3, "cancel-quorum-recovery": 1 });
});

test("quorum recovery on a member that has recorded its removal is canceled, so that it can join again", async (seed) => {
  const { world, hosts, waitFor, logged, converge } = await clusterOf(seed, 3);
  await world.pass(5_000);
  const removed = hosts.find(({ member }) => member!.isLeader)!;
  const { memberId, cluster, membership } = removed.member!;
  void cluster.changes.remove(memberId, { cause: "automatic" });
  await waitFor(() => membership.isRemoved(memberId) && removed.member === undefined);
  for (const host of hosts) host.kill();
  assert.equal(await removed.recover(), "refused");
  // Simulate release 1.1, which wrote the recovery request file without checking whether the member was removed.
  removed.disk.place(`${dataDir}/member/RECOVER_QUORUM`, new Uint8Array(0));
  removed.start();
  await logged(/canceled the quorum recovery/);
  for (const host of hosts) if (host !== removed) host.start();
  await waitFor(() => world.members.some(({ isLeader }) => isLeader));
  await converge();
  assert.equal(world.actions["recover-quorum"], undefined);
  assert.equal(world.missingKey(removed.member!), undefined);
});

test("quorum recovery on all members at once does not split the cluster", async (seed) => {
  const { world, hosts, converge } = await clusterOf(seed, 3);
  for (const host of hosts) {
    host.kill();
    await host.recover();
  }
  await converge();
  assert.ok((world.actions["recover-quorum"] ?? 0) <= 1);
});

test("a quorum recovery requested while the member waits to start is canceled by that start, and does not affect the next start", async (seed) => {
  const { world, hosts, logged, converge } = await clusterOf(seed, 3);
  hosts[0].kill();
  const lock = await hosts[0].disk.lockDirectory(dataDir);
  hosts[0].start();
  await logged(/waiting for another process/);
  await hosts[0].recover();
  await lock.release();
  await converge();
  for (const host of hosts) host.kill();
  await converge();
  assert.deepEqual(world.actions, { bootstrap: 3, "cancel-quorum-recovery": 1 });
});

test("a recover --once token that was used on an empty volume cannot be used again", async (seed) => {
  const { hosts, converge } = hostsOf(seed, 1);
  await hosts[0].disk.mkdir(dataDir);
  assert.equal(await hosts[0].recover({ once: "t" }), "noData");
  await converge();
  assert.equal(await hosts[0].recover({ once: "t" }), "tokenUsed");
});
