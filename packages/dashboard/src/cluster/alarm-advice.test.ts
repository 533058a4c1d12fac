import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterReport } from "@etcd-ts/server";
import { alarmAdvice } from "./alarm-advice.ts";

const members = [
  { id: "1", isReachable: true, revision: 41, clientUrls: ["http://a:2379"] },
  { id: "2", isReachable: true, revision: 40, clientUrls: ["http://b:2379"] },
];
const cluster = { members, leader: "2" } as unknown as ClusterReport;

test("the advice for NOSPACE is to compact, defragment and disarm, with the endpoint and revision filled in", () => {
  assert.deepEqual(alarmAdvice("NOSPACE", cluster).commands, [
    "etcdctl --endpoints http://b:2379 compact 41",
    "etcdctl --endpoints http://b:2379 defrag --cluster",
    "etcdctl --endpoints http://b:2379 alarm disarm",
  ]);
});

test("the advice for an unknown alarm is to run etcdctl alarm list", () => {
  assert.deepEqual(alarmAdvice("NEW", { ...cluster, members: [] }).commands, ["etcdctl alarm list"]);
});
