/** Tests what `etcdctl doctor` prints on one side of a partition. */
import assert from "node:assert/strict";
import { Terminal } from "../operations/terminal.ts";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";
import { allWait, keepData, partitionedSites } from "./witness-site.ts";

test("during a pause, doctor names its cause beside the split, and saves the side that is not among its endpoints", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  site.world.storage.isWitnessFull = true;
  await keepData(majority);
  await site.pass(15_000);

  const { output } = await new Terminal(site.world).etcdctlAt([leader], ["doctor"]);
  assert.match(output, /The cluster is split.*cannot overrule the fence.*ENOSPC/s);
  assert.match(output, new RegExp(`${survivor.clientUrl} snapshot save`));
});

test("doctor does not advise to remove a member whose endpoint says that it waits behind a partition", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await keepData(majority);
  await site.put(leader, "kept");

  const { output } = await new Terminal(site.world).etcdctlAt(site.world.machines, ["doctor"]);
  assert.match(output, /waits for an operator/);
  assert.doesNotMatch(output, /Start or reconnect it/);
});

test("doctor says that a member is cut off from the leader, instead of blaming the disks", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed);
  site.isolate(follower);
  await site.pass(10_000);

  const { output } = await new Terminal(site.world).etcdctlAt([follower], ["doctor"]);
  assert.match(output, /cut off from a leader.*\n.*\n +etcdctl --endpoints \S+,\S+ doctor/);
  assert.doesNotMatch(output, /A full check needs/);
});

test("doctor exits with 2 on a member that is cut off, even if the checks that explain why are skipped", async (seed) => {
  const { site, follower } = await RecoverySite.start(seed);
  site.isolate(follower);
  await site.pass(10_000);

  const words = ["doctor", "--skip=quorum,members,witness,endpoints", "--allow-unchecked"];
  const { code, output } = await new Terminal(site.world).etcdctlAt([follower], words);
  assert.match(output, /^CRITICAL: The cluster is unavailable/);
  assert.equal(code, 2);
});

test("doctor is critical if a recovered member serves, while members that cannot reach it wait with another history", async (seed) => {
  const { site, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);

  const { code, output } = await new Terminal(site.world).etcdctlAt(site.world.machines, ["doctor"]);
  assert.match(output, /^CRITICAL: A waiting member may have writes that the others lack\. .* 0 failures/);
  assert.equal(code, 2);
});

test("doctor advises to export a waiting member that it finds only at its peer URL", async (seed) => {
  const { site, leader, survivor, majority } = await partitionedSites(seed);
  await site.recover(survivor, { acceptsLoss: true });
  await site.startAlone(survivor);
  await allWait(site, majority);
  await keepData([leader]);
  await site.until(() => leader.process?.isListening === true);

  const { output } = await new Terminal(site.world).etcdctlAt([leader], ["doctor"]);
  for (const { name } of majority.filter((one) => one !== leader))
    assert.match(
      output,
      new RegExp(`^ +etcdutl export --data-dir /data --snapshot history-${name}.* # on ${name}$`, "m"),
    );
});
