/** Tests that an outage of the backup leaves no gap if a member has the entries, and that a gap is reported. */

import assert from "node:assert/strict";
import { RecoverySite } from "./recovery-site.ts";
import { test } from "./scenario.ts";

test("after a backup outage, a leader that caught up by snapshot lets a member that has the entries upload them, so there is no gap", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  const { storage, machines } = site.world;
  for (const { host } of machines) storage.cutOff.add(host);

  site.isolate(follower);
  await site.pass(10_000);
  for (let count = 0; count < 60; count++) await site.put(leader, `key ${count}`);
  site.isolate();
  await site.logged(new RegExp(`${follower.name}@\\S+ applied snapshot`));

  await site.finish(leader.member!.cluster.leadership.moveTo(follower.member!.memberId));
  await site.put(follower, "last");
  storage.heal();
  await site.pass(30_000);

  assert.doesNotMatch(site.log.join("\n"), /the backup has a gap/);
  const restored = await storage.archive.restore({ toRevision: 10 });
  assert.equal(restored.state.store.currentRevision, 10);
  restored.close();
});

test("after a gap, no member reports the later writes as restorable before there is a new snapshot", async (seed) => {
  const { site } = await RecoverySite.start(seed, { hasBackup: true });
  const { world } = site;
  const { storage, machines } = world;
  const restart = async () => {
    site.stopAll();
    await site.startAll();
  };
  for (const machine of machines) machine.settings = { maxWals: 1, walTuning: { segmentSizeBytes: 1024 } };
  await site.pass(5_000);

  for (const { host } of machines) storage.cutOff.add(host);
  await restart();
  for (let count = 0; count < 100; count++) await site.put(world.leaders[0]!, `key ${count}`);
  await restart();

  storage.stallsSnapshots = true;
  storage.heal();
  await site.logged(/the backup has a gap/);
  await site.pass(20_000);
  for (const { member } of machines) {
    const { newestRestorable, error } = member!.backupStatus()!;
    assert.equal(newestRestorable?.revision, 2);
    assert.match(error ?? "", /cannot be restored until a new snapshot/);
  }

  storage.stallsSnapshots = false;
  await restart();
  await site.until(() => machines.every(({ member }) => member!.backupStatus()!.newestRestorable?.revision === 102));
});
