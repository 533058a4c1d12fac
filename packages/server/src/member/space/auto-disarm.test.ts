import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmAction, AlarmRequest, AlarmType } from "@etcd-ts/proto";
import { RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import type { MemberCore } from "../member-core.ts";
import { AutoDisarm } from "./auto-disarm.ts";
import type { PeerSpace } from "./space-report.ts";

const roomy = { isDefragmenting: false, hasRoom: true };
const full = { ...roomy, hasRoom: false };

/** Returns a leader of the members 2 and 3, which both have the alarm. The request to disarm that of member 3 fails. */
function fixture() {
  const log = new RecordedLog();
  const metrics = new RecordedMetrics();
  const world = { isSelf: true, active: [{ memberId: 2n }, { memberId: 3n }], third: roomy as PeerSpace["report"] };
  const proposed: bigint[] = [];

  const propose = (field: string, raw: Uint8Array, done: (error?: Error) => void) => {
    const { action, alarm, memberId } = AlarmRequest.decode(raw);
    assert.deepEqual([field, action, alarm], ["alarm", AlarmAction.DEACTIVATE, AlarmType.NOSPACE]);
    proposed.push(memberId);
    done(memberId === 3n ? new Error("timeout") : undefined);
  };
  const core = {
    leader: world,
    state: { alarms: { get: () => world.active } },
    local: { ports: { log, metrics } },
    requests: { propose },
  };
  const requestPeers = async () => [
    { id: "2", report: roomy },
    { id: "3", report: world.third },
  ];
  return { disarm: new AutoDisarm(core as unknown as MemberCore, requestPeers), log, metrics, world, proposed };
}

test("the leader disarms every alarm once all members have room, and reports those that succeed", async () => {
  const { disarm, log, metrics, proposed } = fixture();
  await Promise.all([disarm.check(roomy), disarm.check(roomy)]);

  assert.deepEqual([proposed, metrics.value("etcd_server_auto_disarm_total")], [[2n, 3n], 1]);
  assert.deepEqual(log.take(), [
    ["info: disarmed the NOSPACE alarm: every member is below its quota", { "member-id": "2" }],
  ]);
});

test("a follower, or a leader that is full itself, disarms nothing", async () => {
  const { disarm, world, proposed } = fixture();
  await disarm.check(full);
  world.isSelf = false;
  await disarm.check(roomy);

  assert.deepEqual(proposed, []);
});

test("a peer that is full or does not report keeps the alarm, and each reason is logged once per alarm", async () => {
  const { disarm, log, world, proposed } = fixture();
  const { active } = world;
  for (const change of [
    { third: full },
    {},
    { third: "unsupported" },
    { third: "unreachable" },
    { active: [] },
    { active },
  ]) {
    Object.assign(world, change);
    await disarm.check(roomy);
  }

  assert.deepEqual(proposed, []);
  assert.deepEqual(
    log.take(/cannot disarm the NOSPACE alarm/).map(([, fields]) => fields?.["reason"]),
    [
      "member 3 is still at its quota",
      "member 3 runs a release that does not report its size; run etcdctl alarm disarm",
      "member 3 is unreachable",
      "member 3 is unreachable",
    ],
  );
});

test("no peer is asked while there is no alarm", async () => {
  const { disarm, log, world } = fixture();
  Object.assign(world, { active: [], third: full });

  await disarm.check(roomy);

  assert.deepEqual(log.take(), []);
});
