/** Tests who uploads after an outage of the backup, so that the archive has no gap. */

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
