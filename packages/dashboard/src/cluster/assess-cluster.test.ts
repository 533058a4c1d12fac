import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterReport, MemberSummary } from "@etcd-ts/server";
import { formatShare } from "../lib/format.ts";
import { assessCluster } from "./assess-cluster.ts";

const now = 1_000_000;

function memberNamed(name: string, changes: Partial<MemberSummary> = {}): MemberSummary {
  const known = {
    version: "3.7.1",
    role: "follower",
    isReachable: true,
    since: 0,
    raftIndex: 9,
    appliedIndex: 9,
    lag: 0,
  } as const;
  const sizes = { dbBytes: 100, dbInUseBytes: 50, revision: 5, latencyMs: 1, latenciesMs: {} };
  const urls = { peerUrls: [`http://${name}:2380`], clientUrls: [] };
  return { id: name, name, ...urls, ...known, ...sizes, alarms: [], errors: [], ...changes };
}

function clusterOf(members: readonly MemberSummary[], changes: Partial<ClusterReport> = {}): ClusterReport {
  const ids = { self: "a", clusterId: "1", clusterVersion: "3.7.0", term: 4, leader: "a" };
  return {
    now,
    ...ids,
    quotaBytes: 1000,
    isReadOnly: false,
    authRevision: 1,
    members,
    alarms: [],
    events: [],
    ...changes,
  };
}

const [a, b, c] = ["a", "b", "c"].map((name) => memberNamed(name)) as [MemberSummary, MemberSummary, MemberSummary];
const away = (name: string) => memberNamed(name, { isReachable: false, since: now - 12_000 });
const degraded = memberNamed("a", { witness: { isDegraded: true } });

const cases: readonly (readonly [cluster: ClusterReport, state: string, title: string, detail: RegExp])[] = [
  [
    clusterOf([a], { fullestQuota: { prefix: btoa("t/"), unit: "keys", used: 7, limit: 10 } }),
    "good",
    "a is healthy",
    /./,
  ],
  [
    clusterOf([a], { fullestQuota: { prefix: btoa("t\n"), unit: "keys", used: 9, limit: 10 } }),
    "warn",
    `Prefix t\\n uses ${formatShare(0.9)} of its quota`,
    /9 of 10 keys/,
  ],
  [clusterOf([degraded, away("b")]), "warn", "Degraded: half of the members run with the witness", /reconnect b/],
  [
    clusterOf([degraded, away("b")], { leader: null }),
    "bad",
    "This member has no leader, and the witness's vote is taken",
    /may still accept writes/,
  ],
  [clusterOf([a]), "good", "a is healthy", /not replicated/],
  [clusterOf([a, b, c]), "good", "All 3 members are healthy", /^a is the leader/],
  [clusterOf([a, b, away("c")]), "warn", "c is unreachable", /for 12 s\. .* reconnect c/],
  [
    clusterOf([a, away("b"), away("c")], { leader: null }),
    "bad",
    "Quorum lost: 1 of 3 members reachable",
    /until 2 are/,
  ],
  [clusterOf([{ ...a, peerUrls: [] }]), "good", "a is healthy", /only live server/],
  [clusterOf([{ ...a, peerUrls: [] }], { leader: null }), "bad", "The journal has no leader", /PostgreSQL/],
  [clusterOf([a, b, c], { leader: null }), "bad", "The cluster has no leader", /is elected/],
  [
    clusterOf([a, b, c], { alarms: [{ memberId: "b", kind: "NOSPACE" }] }),
    "bad",
    "Storage quota exceeded",
    /reads and deletes/,
  ],
  [
    clusterOf([a, b, c], { alarms: [{ memberId: "b", kind: "CORRUPT" }] }),
    "bad",
    "Data corruption detected on b",
    /rejected/,
  ],
  [clusterOf([a, b, memberNamed("c", { errors: ["slow disk"] })]), "warn", "c is unhealthy", /slow disk/],
];

for (const [cluster, state, title, detail] of cases)
  test(`assessCluster() reports "${title}" with the state ${state}`, () => {
    const assessment = assessCluster(cluster, { status: "ok", findings: [] });
    assert.deepEqual([assessment.state, assessment.title], [state, title]);
    assert.match(assessment.detail, detail);
  });

test("a cluster without an outage is as healthy as doctor says, and never healthy without it", () => {
  const cluster = clusterOf([a, b, c]);
  const finding = {
    check: "certificates",
    severity: "critical",
    message: "Expired.",
    advice: [],
    commands: [],
  } as const;

  assert.deepEqual(assessCluster(cluster, { status: "critical", findings: [finding] }), {
    state: "bad",
    title: "All 3 members are up, with 1 problem",
    detail: "Expired.",
    hasFindings: true,
  });
  assert.deepEqual(assessCluster(cluster), {
    state: "none",
    title: "All 3 members are up",
    detail: "a is the leader.",
  });
});
