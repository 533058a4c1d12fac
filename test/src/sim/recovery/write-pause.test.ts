/** Tests that a cluster which an operator has chosen commits nothing until the other one has stopped. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest } from "@etcd-ts/proto";
import type { Machine } from "../operations/machine.ts";
import type { RecoverySite } from "./recovery-site.ts";
import { allWait, grownRecovery, keepData, partitionedSites, problemsAt } from "./witness-site.ts";

/** Writes through `chosen` as early as it can, and asserts that all `others` wait by then. */
async function assertTakesOver(site: RecoverySite, chosen: Machine, others: readonly Machine[]): Promise<void> {
  for (let attempt = 1; (await site.tryPut(chosen, "first")) !== undefined; attempt++) assert.ok(attempt < 5);

  assert.deepEqual(
    others.filter(({ member }) => member !== undefined).map(({ name }) => name),
    [],
  );
}

test("after rejoin --keep-data on either side, the first write commits only when the other side has stopped", async () => {
  const { site, leader, survivor, majority, recovered } = await grownRecovery();

  for (let round = 0; round < 2; round++) {
    await keepData(majority);
    await assertTakesOver(site, leader, recovered);
    await allWait(site, recovered, "abandoned");

    await keepData(recovered);
    await assertTakesOver(site, survivor, majority);
    await allWait(site, majority);
  }
});

test("a recovery that takes an old witness from a running cluster commits only when that has stopped", async () => {
  const { site, majority, recovered } = await grownRecovery();
  await keepData(majority);
  await allWait(site, recovered, "abandoned");

  const heir = recovered[1]!;
  await site.recover(heir, { acceptsLoss: true });
  heir.start();
  await assertTakesOver(site, heir, majority);
});

test("a restart repeats a pause that has not ended, but not one that has", async () => {
  const { site, leader, majority, recovered } = await grownRecovery();
  await keepData(majority);
  await site.logged(/automatic action .*overrule-fence/);

  for (const machine of majority) machine.crash({ isPowerCut: true });
  await site.until(() => leader.member?.serving === true);
  assert.match(await problemsAt(site, leader), /writes are paused/);
  await assertTakesOver(site, leader, recovered);

  await site.pass(5_000);
  site.log.length = 0;
  for (const machine of majority) machine.crash();
  await site.put(leader, "later");
  assert.doesNotMatch(site.log.join("\n"), /writes are paused/);
});

test("a member that was down during rejoin --keep-data cannot write through the leader before the other side has stopped", async () => {
  const { site, survivor, majority, recovered } = await grownRecovery();
  const [, early, late] = recovered as [Machine, Machine, Machine];
  late.stop();
  await keepData(majority);
  await allWait(site, [survivor, early], "abandoned");

  await keepData([survivor, early]);
  await site.logged(/automatic action .*fence-witness/);
  late.start();
  await assertTakesOver(site, late, majority);
});

test("a claim that an outage of the store delays prolongs the pause", async () => {
  const { site, leader, majority } = await grownRecovery();
  const { clock, storage } = site.world;
  for (const { host } of majority) storage.cutOff.add(host);
  await keepData(majority);
  await site.logged(/cannot overrule the fence/);

  storage.heal();
  await site.logged(/automatic action .*overrule-fence/);
  const claimedMs = clock.nowMs();
  await site.put(leader, "kept");
  assert.ok(clock.nowMs() >= claimedMs + 15_000);
});

test("a lease that is shorter than the pause has its whole TTL afterwards", async () => {
  const { site, leader, survivor, majority } = await partitionedSites();
  site.stopAll();
  for (const machine of majority) machine.start();
  await site.put(leader, "new");
  const grant = LeaseGrantRequest.encode({ id: 5n, ttl: 10 });
  await site.finish(new Promise((resolve) => leader.member!.propose("leaseGrant", grant, resolve)));

  site.stopAll();
  await site.recover(survivor);
  await site.startAlone(survivor);
  for (const machine of majority) machine.start();
  await allWait(site, majority);
  await keepData(majority);

  await site.put(leader, "kept");
  await site.pass(8_000);
  assert.ok(leader.member!.lessor.exists(5n));
  await site.until(() => !leader.member!.lessor.exists(5n));
});

test("a recovery that has found a rival commits only when that has stopped, even if the store fails during its fence", async (t) => {
  const { site, leader, recovered } = await grownRecovery();
  const { storage } = site.world;
  await site.recover(leader, { acceptsLoss: true });

  const open = storage.openWitness.bind(storage);
  t.mock.method(storage, "openWitness", (client: Parameters<typeof open>[0]) => {
    const store = open(client);
    if (client.host === leader.host && leader.member === undefined)
      store.swap = () => Promise.reject(new Error("lost"));
    return store;
  });
  leader.start();
  await assertTakesOver(site, leader, recovered);
});
