/**
 * Tests that a running cluster finds a recovered one at its `--join` URLs, although the two have no member in common.
 */
import assert from "node:assert/strict";
import { formatId } from "@etcd-ts/server/testing";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, copyOn, grow } from "./witness-site.ts";

test("two recovered clusters do not both serve once their link is back", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed);
  site.stopAll();
  site.isolate(follower);
  for (const survivor of [leader, follower]) {
    await site.recover(survivor);
    await site.startAlone(survivor);
  }
  await site.pass(20_000);

  site.isolate();
  await site.pass(25_000);
  assert.ok([leader, follower].some(({ process }) => process?.waiting?.code === "generation"));
});

test("an old majority that has removed the survivor waits once the link is back, although the recovery accepted its loss", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  const survivorId = follower.member!.memberId;
  site.isolate(follower);
  await site.recover(follower, { acceptsLoss: true });
  await site.startAlone(follower);
  await site.pass(10_000);
  await site.finish(leader.member!.cluster.changes.remove(survivorId));
  await site.put(leader, "new");

  site.isolate();
  await allWait(site, [leader, second], "generation");
});

test("an old majority finds the members that have joined a survivor which is down", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  site.isolate(follower);
  await site.recover(follower);
  await site.startAlone(follower);
  const recovered = await grow(site, follower);
  follower.stop();

  for (const machine of [leader, second]) {
    machine.flags = () => site.world.flagsFor([leader, second, ...recovered]);
    machine.crash();
  }
  await site.put(leader, "new");
  await site.pass(20_000);

  site.isolate();
  await site.until(() => [leader, second].some(({ process }) => process?.waiting?.code === "generation"));
});

test("a drill at an address that is left over in --join does not stop the cluster", async (seed) => {
  const { site, leader, follower, second } = await RecoverySite.start(seed);
  const removedId = formatId(second.member!.memberId);
  second.stop();
  await new Terminal(site.world).etcdctlAt([leader], ["member", "remove", removedId]);

  const drill = copyOn(site, follower.volume.copy());
  drill.host = second.host;
  await site.recover(drill, { isDrill: true });
  await site.startAlone(drill);
  await site.pass(45_000);
  await site.put(leader, "later");
});
