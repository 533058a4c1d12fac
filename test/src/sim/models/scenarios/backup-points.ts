/** Tests which point a restore reaches after a wrong clock or a recovery, and what the archive must not reveal. */

import assert from "node:assert/strict";
import { AuthUserAddRequest, AuthUserChangePasswordRequest, etcdserverpb } from "@etcd-ts/proto";
import { isPlainName, keyIdOfObject } from "@etcd-ts/server/testing";
import { isGreen, OperatorWorld } from "../backup-operator/operator-world.ts";
import { RecoverySite } from "./recovery-site.ts";
import { checked, test } from "./scenario.ts";

const hourMs = 3_600_000;

/** Starts one member with a backup, which takes a snapshot every four seconds and prunes none. */
async function backedUpMember(seed: number) {
  const world = checked(new OperatorWorld(seed));
  world.keys = [];
  const site = world.addSite("production");
  site.schedule = { snapshotIntervalMs: 4_000, retentionMs: Number.POSITIVE_INFINITY };
  site.start();
  assert.ok(await world.until(() => site.hosts.every(isGreen), 50));

  const idle = (intervals: number) => world.until(() => false, intervals);
  await idle(5);
  return { world, site, host: site.hosts[0]!, idle };
}

for (const offsetMs of [hourMs, -hourMs]) {
  test(`a restore to a time is exact before and after a clock was ${offsetMs > 0 ? "ahead" : "behind"}, and warns in between`, async (seed) => {
    const { world, site, host, idle } = await backedUpMember(seed);
    const moments: { toTimeMs: number; revision: number; isWrong: boolean }[] = [];

    for (const wallOffsetMs of [0, offsetMs, 0]) {
      host.wallOffsetMs = wallOffsetMs;
      for (let count = 4 + world.random.below(5); count > 0; count--) {
        site.write();
        await idle(2);
        const { revision } = site.acknowledged.at(-1)!;
        moments.push({ toTimeMs: world.clock.wallMs(), revision, isWrong: wallOffsetMs !== 0 });
        await idle(2);
      }
    }
    await idle(10);

    // The step back is smaller than the clock's error, by the time between two writes.
    for (const { toTimeMs, revision, isWrong } of moments) {
      world.archive.warnings.length = 0;
      const { point } = await world.archive.restore({ toTimeMs });
      const isEstimate = world.archive.warnings.some((warning) => warning.includes("is an estimate"));
      assert.ok(Math.abs(point.revision - revision) <= Number(isEstimate), `${point.revision} is not ${revision}`);
      assert.ok(isEstimate || !isWrong);
    }
  });
}

test("a restore to a time warns of writes whose times are unknown, and of a time after the archive's end", async (seed) => {
  const { world, site, host, idle } = await backedUpMember(seed);
  const { archive, clock } = world;
  host.isCutOffFromArchive = true;
  site.write();
  await idle(2);
  const toTimeMs = clock.wallMs();
  await idle(5);
  site.kill(host);
  host.isCutOffFromArchive = false;
  site.start();
  await idle(20);

  const { point } = await archive.restore({ toTimeMs });
  assert.ok(point.revision === site.acknowledged.at(-1)!.revision || /may be older/.test(archive.warnings.join()));
  await archive.restore({ toTimeMs: clock.wallMs() + hourMs });
  assert.match(archive.warnings.join(), /complete only up to/);
});

test("a restore refuses a revision that the archive does not reach, or that a recovery has skipped", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { archive } = site.world.storage;
  await assert.rejects(archive.restore({ toRevision: 100 }), /does not reach/);

  await site.recover(leader, { acceptsLoss: true });
  await site.startAlone(leader);
  await site.put(leader, "later");
  await site.pass(10_000);
  await assert.rejects(archive.restore({ toRevision: 100 }), /skipped it|before the oldest/);
});

test("the archive has no token of a login, and no password of an older member's entry", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const user = AuthUserAddRequest.create({ name: "user", password: "secret", hashedPassword: btoa("hash") });
  const login = { name: "user", password: "secret", simpleToken: "secret" };
  leader.member!.propose("authUserAdd", AuthUserAddRequest.encode(user), () => {});
  leader.member!.propose("authUserChangePassword", AuthUserChangePasswordRequest.encode(user), () => {});
  leader.member!.propose("authenticate", etcdserverpb.InternalAuthenticateRequest.encode(login), () => {});
  await site.pass(3_000);

  const stored = Buffer.concat([...site.world.storage.archive.objects.values()]);
  assert.ok(stored.includes("user"));
  assert.ok(!stored.includes("secret"));
});

test("once encryption is turned on, nothing is uploaded in plain text, even by a member that has lost its key", async (seed) => {
  const { world, site, host, idle } = await backedUpMember(seed);
  await world.finish(site.stop(host));
  const earlier = new Set(world.archive.objects.keys());

  for (const keys of [["key0"], []]) {
    host.keys = keys;
    site.start();
    await idle(20);
    site.write();
    await idle(60);
    assert.equal(isGreen(host), keys.length > 0);
    await world.finish(site.stop(host));
  }

  const later = [...world.archive.objects].filter(([name]) => !earlier.has(name) && !isPlainName(name));
  assert.deepEqual(new Set(later.map(([, bytes]) => keyIdOfObject(bytes))), new Set(["key0"]));
});

test("a member whose backup's share disappears fails until that is back, and then uploads what it lacks", async (seed) => {
  const { site, leader } = await RecoverySite.start(seed, { size: 1, hasBackup: true });
  const { storage } = site.world;
  const local = new Map<string, Uint8Array>();
  storage.unmounted.set(leader.host, local);
  if (site.world.oneIn(2)) leader.crash();
  await site.pass(3_000);
  await site.put(leader, "later");
  await site.pass(5_000);
  assert.match(leader.member!.backupStatus()!.error!, /no longer at/);
  assert.equal(local.size, 0);

  storage.heal();
  await site.pass(5_000);
  assert.equal((await storage.archive.restore()).point.revision, leader.member!.store.currentRevision);
});

test("a member without a leader does not report its backup as healthy", async (seed) => {
  const { site, leader, follower } = await RecoverySite.start(seed, { hasBackup: true });
  site.isolate(leader);
  await site.pass(5_000);
  await site.put(follower, "later");

  assert.notEqual(leader.member!.backupStatus()!.error, undefined);
});

test("a restore warns if the archive's newest segment is missing, and uses an older snapshot for a damaged one", async (seed) => {
  const { world, site, idle } = await backedUpMember(seed);
  const { archive } = world;
  for (let count = 0; count < 3; count++) {
    site.write();
    await idle(25);
  }
  const { revision } = site.acknowledged.at(-1)!;
  await world.finish(site.stop(site.hosts[0]!));

  const newest = archive.names(".checkpoint").at(-1)!;
  const part = archive.names(".part").at(-1)!;
  if (world.random.below(2) === 0) archive.objects.delete(part);
  else archive.objects.set(part, archive.objects.get(part)!.slice(0, -20));
  assert.equal((await archive.restore()).point.revision, revision);
  assert.match(archive.warnings.join(), /An older snapshot was used/);
  await assert.rejects(archive.verify(), /is missing|is damaged/);

  for (const name of [newest, archive.names(".segment").at(-1)!]) archive.objects.delete(name);
  await archive.restore();
  assert.match(archive.warnings.join(), /newest objects of .* are missing/);
});
