/** Tests recoveries whose witness or power fails at a step that the seed chooses. */

import assert from "node:assert/strict";
import { ObjectStoreError, WalFailedError } from "@etcd-ts/server/testing";
import type { Machine } from "../operations/machine.ts";
import type { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, degradedPair, grownRecovery, keepData, partitionedSites } from "./witness-site.ts";

/** Cuts a machine off from the witness after it has made this many more requests. */
function failWitnessAfter({ world }: RecoverySite, machine: Machine, requestCount: number): void {
  let leftCount = requestCount;
  world.storage.beforeWitness = (host) => {
    if (host === machine.host && leftCount-- <= 0) throw new ObjectStoreError("unavailable", "the store has failed");
  };
}

async function commits(site: RecoverySite, machine: Machine): Promise<boolean> {
  return machine.member?.serving === true && (await site.tryPut(machine, "probe")) === undefined;
}

/** Asserts for 40 s that `other` commits nothing once `chosen` has. */
async function assertAtMostOneCommits(site: RecoverySite, chosen: Machine, other: Machine): Promise<void> {
  const endMs = site.world.clock.nowMs() + 40_000;
  while (site.world.clock.nowMs() < endMs) {
    if (await commits(site, chosen)) return assert.equal(await commits(site, other), false, "both sides commit");
    await site.pass(500);
  }
}

/** The first two requests read the record and the survivor's token, and show the holder. */
const steps = { "while it watches the holder": [2, 9], "around its fence": [9, 18] } as const;

for (const [moment, [first, end]] of Object.entries(steps)) {
  for (const acceptsLoss of [false, true]) {
    test(`a recovery that ${acceptsLoss ? "accepts" : "risks"} a loss does not commit beside a holder if the witness fails ${moment}`, async (seed) => {
      const { site, leader, follower } = await degradedPair(seed);
      const { storage, random } = site.world;

      // The request must not have seen the holder running, so that only the start can know of it.
      leader.stop();
      await site.recover(follower, { acceptsLoss });
      leader.start();
      await site.put(leader, "later");
      await site.pass(1_000);

      failWitnessAfter(site, follower, first + random.below(end - first));
      follower.start();
      await assertAtMostOneCommits(site, follower, leader);
      storage.heal();
      await assertAtMostOneCommits(site, follower, leader);
    });
  }
}

test("a recovery fences a witness that loses the response to that write", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  site.world.storage.afterWitness = (host, { kind, name }) => {
    if (host === survivor.host && kind === "swap" && name.endsWith("/record"))
      throw new ObjectStoreError("unavailable", "the response is lost");
  };

  survivor.start();
  await assertAtMostOneCommits(site, survivor, leader);
  await allWait(site, majority);
});

test("members that lose power while they go on in spite of a fence still commit only after the other side", async (seed) => {
  const { site, leader, survivor, majority, recovered } = await grownRecovery(seed);
  const { random } = site.world;
  await keepData(majority);
  for (const { volume, expectedExits } of majority) {
    volume.disk.cutPowerAt(volume.disk.operationCount + 1 + random.below(40));
    expectedExits.push({ name: "power cut", errorClass: WalFailedError });
  }

  await site.until(() => majority.some(({ volume }) => volume.disk.isOff) || leader.member !== undefined);
  for (const machine of majority) machine.crash({ isPowerCut: true });
  await assertAtMostOneCommits(site, leader, survivor);
  await allWait(site, recovered, "abandoned");
});
