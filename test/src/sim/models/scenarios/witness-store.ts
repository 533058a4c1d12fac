/** Tests a pair whose witness store loses responses, ignores conditions, is damaged, or is not the same for both. */

import assert from "node:assert/strict";
import { MessageType } from "@etcd-ts/raft";
import { formatId, ObjectStoreError } from "@etcd-ts/server/testing";
import { witnessUrl } from "../../cluster/shared-storage.ts";
import type { Machine } from "../operations/machine.ts";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { degradedPair, grow, outdatedImage, pair } from "./witness-site.ts";

function recordOf({ member }: Machine): string {
  return `etcd-witness-${formatId(member!.membership.witness!.id)}/record`;
}

/** Lets enough time pass for several elections, and asserts that a machine has not won any. */
async function assertNeverLeads(site: RecoverySite, machine: Machine): Promise<void> {
  const endMs = site.world.clock.nowMs() + 25_000;
  await site.until(() => machine.member?.isLeader === true || site.world.clock.nowMs() >= endMs);
  assert.notEqual(machine.member?.isLeader, true);
}

for (const lost of ["requests", "responses"]) {
  test(`each member of a pair can take over, and no other, although the witness loses ${lost}`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed, pair);
    const { world } = site;
    world.storage[lost === "requests" ? "beforeWitness" : "afterWitness"] = (_host, { kind, name }) => {
      if (kind === "swap" && !name.includes("probe") && world.oneIn(2))
        throw new ObjectStoreError("unavailable", "lost");
    };

    for (const holder of [leader, follower]) {
      const other = holder === leader ? follower : leader;
      await site.pass(22_000);
      other.stop({ isPowerCut: true });
      await site.pass(3_000);
      while ((await site.tryPut(holder, holder.name)) !== undefined) await site.pass(1_000);

      holder.stop({ isPowerCut: true });
      other.start();
      await assertNeverLeads(site, other);
      await site.startAll();
      assert.ok(site.has(other, holder.name));
    }
    assert.doesNotMatch(site.log.join("\n"), /is a clone or a restored copy/);
  });
}

test("a holder that fails while it gives the witness up loses no write that its partner lacks", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  site.isolate();
  follower.start();
  await site.until(() => follower.member?.serving === true);
  const { witness } = leader.member!.cluster;

  // The partner is healthy, but mostly a few entries behind.
  let count = 0;
  site.dropMessages(follower, ({ type }) => type === MessageType.app && count % 17 > 4);
  for (; witness!.role === "holding"; count++) {
    await site.put(leader, `key ${count}`);
    await site.pass(10);
    assert.ok(count < 1_000, "the holder never gives the witness up");
  }

  site.isolate(follower);
  await site.pass(100);
  leader.stop({ isPowerCut: true });
  await site.pass(10_000);
  assert.ok(!follower.member!.isLeader || site.has(follower, `key ${count - 2}`));
});

test("a leader whose write to the witness is lost does not commit alone", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  site.world.storage.beforeWitness = (host, { kind, name }) => {
    if (host === leader.host && kind === "swap" && name.endsWith("/record"))
      throw new ObjectStoreError("unavailable", "");
  };
  site.isolate(leader);

  assert.notEqual(await site.tryPut(leader, "alone"), undefined);
  await site.put(follower, "later");
});

test("if both members ask the witness at the same moment, only one of them commits", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  site.world.storage.witnessLatencyMs = 300;
  site.stopAll();
  site.isolate(leader);
  for (const machine of [leader, follower]) machine.start();

  await site.until(() => site.world.leaders.length > 0);
  await assertNeverLeads(site, site.world.leaders[0] === leader ? follower : leader);
});

test("a store that ignores conditions does not become a witness", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 2 });
  site.world.storage.ignoresConditions = true;

  await assert.rejects(site.finish(leader.member!.witness.set(witnessUrl)), /does not enforce conditional writes/);
  assert.equal(leader.member!.membership.witness, undefined);
});

test("a member that has seen its store ignore a condition does not use it again, even if it then seems to work", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const { storage } = site.world;
  storage.ignoresConditions = true;
  follower.crash();
  await site.logged(/cannot use the witness.*does not enforce conditional writes/);
  await site.startAll();
  storage.ignoresConditions = false;
  await site.pass(12_000);

  leader.stop();
  await assertNeverLeads(site, follower);
});

const damages: Readonly<Record<string, (site: RecoverySite, name: string) => () => void>> = {
  missing: ({ world }, name) => world.storage.hide(name),
  empty: ({ world }, name) => world.storage.alter(name, () => new Uint8Array(0)),
  "cut after its header": ({ world }, name) => world.storage.alter(name, (bytes) => bytes.subarray(0, 36)),
};

for (const [damage, inflict] of Object.entries(damages)) {
  test(`a record that is ${damage} grants no vote to the member that the holder has left behind`, async (seed) => {
    const { site, leader, follower } = await degradedPair(seed);
    const repair = inflict(site, recordOf(leader));
    leader.stop();
    follower.start();
    await assertNeverLeads(site, follower);

    repair();
    site.isolate();
    await site.startAll();
    assert.ok(site.has(follower, "new"));
  });
}

for (const restarts of [false, true]) {
  test(`members that have found different copies of the witness do not both use them${restarts ? " after a restart" : ""}`, async (seed) => {
    const { site, leader, follower } = await RecoverySite.start(seed, pair);
    site.world.storage.mountCopy(follower.host);
    await site.until(() =>
      [leader, follower].every(({ member }) => /different copies/.test(member!.witness.report().problem)),
    );

    site.isolate(follower);
    if (restarts) for (const machine of [leader, follower]) machine.crash({ isPowerCut: true });
    await site.pass(5_000);
    for (const machine of [leader, follower]) await assertNeverLeads(site, machine);
  });
}

test("a follower whose disk was reverted does not take over through the witness", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const image = await outdatedImage(site, follower);
  await site.put(leader, "new");
  site.stopAll();

  follower.replaceVolume(image);
  await assertNeverLeads(site, follower);
});

test("a member does not take over through the witness once a copy of its data has renewed its token", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const token = recordOf(leader).replace(/record$/, `token-${formatId(follower.member!.memberId)}`);
  site.world.storage.alter(token, () => new TextEncoder().encode("c0ffee"));

  leader.stop();
  await assertNeverLeads(site, follower);
});

for (const role of ["leader", "follower"] as const) {
  test(`the other member holds the witness when the ${role} has shut down, and neither is ready before it could take over`, async (seed) => {
    const cluster = await RecoverySite.start(seed, pair);
    const { site } = cluster;
    const leaving = cluster[role];
    const staying = role === "leader" ? cluster.follower : cluster.leader;
    await site.finish(leaving.shutDown());
    assert.equal(staying.member!.cluster.witness!.role, "holding");

    leaving.start();
    await site.until(() => leaving.member !== undefined);
    while ((await site.finish(leaving.member!.witness.whyNotReady())) !== undefined) await site.pass(10);
    staying.stop({ isPowerCut: true });
    await site.pass(5_000);
    await site.put(leaving, "later");
  });
}

test("a member that cannot use the witness is not ready, and the witness is not reported as ready", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  site.world.storage.cutOff.add(follower.host);
  follower.stop();
  await site.startAll();
  await site.pass(12_000);

  assert.notEqual(await site.finish(follower.member!.witness.whyNotReady()), undefined);
  assert.equal((await site.finish(leader.member!.witness.status())).state, "not-ready");
});

test("a holder reports that it runs alone, and its partner is not ready before it has caught up", async (seed) => {
  const { site, leader, follower } = await degradedPair(seed);
  assert.equal((await site.finish(leader.member!.witness.status())).state, "degraded");

  site.isolate();
  site.world.storage.beforeWitness = (_host, { kind, name }) => {
    if (kind === "swap" && name.endsWith("/record")) throw new ObjectStoreError("unavailable", "lost");
  };
  await site.startAll();
  await site.pass(12_000);
  assert.notEqual(await site.finish(follower.member!.witness.whyNotReady()), undefined);
  assert.notEqual((await site.finish(leader.member!.witness.status())).state, "ready");
});

test("a member that was reverted to before a change of voters elects no leader with its former partner", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { ...pair, joins: true });
  const terminal = new Terminal(site.world);
  const image = leader.volume.copy();
  const formerImage = follower.volume.copy();
  const formerId = formatId(follower.member!.memberId);
  follower.stop();
  await site.put(leader, "alone");
  assert.equal((await terminal.etcdctlAt([leader], ["member", "remove", formerId])).code, 0);

  const [, partner] = (await grow(site, leader, { count: 1 })) as [Machine, Machine];
  await site.pass(10_000);
  partner.stop();
  await site.put(leader, "held");
  partner.start();
  await site.pass(25_000);

  for (const machine of [leader, partner]) machine.stop();
  site.isolate();
  leader.replaceVolume(image);
  follower.replaceVolume(formerImage);
  await site.pass(20_000);
  assert.equal(site.world.leaders.length, 0);
});

test("the free record of the cluster's former witness grants no vote in the place of the current one", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, pair);
  const { storage } = site.world;
  let former: Uint8Array | undefined;
  storage.alter(recordOf(leader), (bytes) => (former = bytes));
  assert.equal((await new Terminal(site.world).etcdctlAt([leader], ["witness", "set", `${witnessUrl}/next`])).code, 0);
  await site.pass(15_000);

  follower.stop();
  await site.put(leader, "new");
  storage.alter(recordOf(leader), () => former!);
  leader.stop();
  follower.start();
  await assertNeverLeads(site, follower);
});
