import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmRequest, AlarmType } from "@etcd-ts/proto";
import { BareHost, put } from "../testing/bare-host.ts";

test("many requests that exceed the quota propose only one alarm", async () => {
  const host = new BareHost();
  const member = await host.start({ quotaBackendBytes: 1 });
  await host.until(() => member.membership.clusterVersion !== undefined);
  const before = member.appliedIndex;
  for (let i = 0; i < 50; i++) {
    for (let n = 0; n < 20; n++) assert.equal(member.admits(1000), false);
    await host.pass(10);
  }
  assert.ok(member.alarms.isActive(AlarmType.NOSPACE));
  assert.equal(member.appliedIndex, before + 1);
});

test("an alarm that was disarmed is raised again by the next request that the quota refuses", async () => {
  const host = new BareHost();
  const member = await host.start({ quotaBackendBytes: 1 });
  member.admits(1000);
  await host.until(() => member.alarms.isActive(AlarmType.NOSPACE));
  const { memberId } = member;
  const disarm = AlarmRequest.create({ action: 2, memberId, alarm: AlarmType.NOSPACE });
  await host.done((done) => member.propose("alarm", AlarmRequest.encode(disarm), done));
  await put(host, member, "key");
  member.admits(1000);
  await host.until(() => member.alarms.isActive(AlarmType.NOSPACE));
});

test("a member raises its own alarm once, even if another member has one", async () => {
  const host = new BareHost();
  const member = await host.start({ quotaBackendBytes: 1 });
  const other = AlarmRequest.create({ action: 1, memberId: 9n, alarm: AlarmType.NOSPACE });
  await host.done((done) => member.propose("alarm", AlarmRequest.encode(other), done));
  member.admits(1000);
  await host.until(() => member.alarms.get(AlarmType.NOSPACE).length === 2);

  const pendingBefore = member.requests.pendingCount;
  member.admits(1000);
  assert.equal(member.requests.pendingCount, pendingBefore);
});
