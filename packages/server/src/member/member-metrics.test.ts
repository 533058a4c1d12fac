// Tests the names, buckets and values of the core's metrics, on which dashboards that were made for etcd depend.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistogramOptions, MetricOptions } from "../ports/index.ts";
import { RecordedLog, RecordedMetrics } from "../ports/testing/index.ts";
import { declareGauges } from "./member-metrics.ts";
import { recordAction } from "./record-action.ts";
import { BareHost, put } from "./testing/index.ts";

/** The first bucket and the number of buckets of each histogram, as in etcd. Each bucket is twice the one before. */
const histograms = {
  etcd_debugging_lease_ttl_total: [1, 24],
  etcd_debugging_snap_save_marshalling_duration_seconds: [0.001, 14],
  etcd_debugging_snap_save_total_duration_seconds: [0.001, 14],
  etcd_disk_backend_commit_duration_seconds: [0.001, 14, "fine"],
  etcd_disk_backend_defrag_duration_seconds: [0.1, 13],
  etcd_disk_backend_snapshot_duration_seconds: [0.01, 17],
  etcd_disk_wal_fsync_duration_seconds: [0.001, 14, "fine"],
  etcd_disk_wal_write_duration_seconds: [0.001, 14],
  etcd_server_apply_duration_seconds: [0.0001, 20],
  etcd_server_request_duration_seconds: [0.001, 14, "fine"],
  etcd_snap_db_fsync_duration_seconds: [0.001, 14],
  etcd_snap_db_save_total_duration_seconds: [0.1, 10],
  etcd_snap_fsync_duration_seconds: [0.001, 14],
} as const;

test("every metric of a member has a name and a help text, and its histograms have etcd's buckets", async (t) => {
  const { prototype } = RecordedMetrics;
  const histogram = t.mock.method(prototype, "histogram");
  const others = (["counter", "gauge", "gaugeOf"] as const).map((kind) => t.mock.method(prototype, kind));
  const host = new BareHost();
  await put(host, await host.start(), "a");

  const declared = [histogram, ...others].flatMap(({ mock }) =>
    mock.calls.map((call) => call.arguments[0] as MetricOptions),
  );
  for (const { name, help } of declared) assert.match(`${name}: ${help}`, /^(etcd|os)_\w+: \S+ /);

  const byName = new Map(
    histogram.mock.calls.map(({ arguments: [options] }) => [options.name, options as HistogramOptions]),
  );
  for (const [name, [first, count, fine]] of Object.entries(histograms)) {
    const buckets = Array.from({ length: count }, (_, i) => first * 2 ** i);
    assert.deepEqual(
      [byName.get(name)?.buckets, byName.get(name)?.isFine === true],
      [buckets, fine !== undefined],
      name,
    );
  }
});

test("the gauges report the member's state at the time of the scrape", () => {
  const metrics = new RecordedMetrics();
  const member = {
    leaderId: 0n,
    isLeader: false,
    isLearner: true,
    appliedIndex: 3,
    requests: { pendingCount: 4 },
    local: { backendQuota: { quotaBytes: undefined } },
    auth: { store: { revision: 6 } },
    raftStatus: () => ({ commit: 7 }),
  };
  declareGauges(metrics, member);
  const values = (...names: string[]) => names.map((name) => metrics.value(`etcd_server_${name}`));

  assert.deepEqual(values("has_leader", "is_leader", "is_learner", "quota_backend_bytes"), [0, 0, 1, 0]);
  Object.assign(member, { leaderId: 1n, isLeader: true, isLearner: false, local: { backendQuota: { quotaBytes: 5 } } });
  assert.deepEqual(values("has_leader", "is_leader", "is_learner", "quota_backend_bytes"), [1, 1, 0, 5]);
  assert.deepEqual(values("proposals_applied_total", "proposals_pending", "proposals_committed_total"), [3, 4, 7]);
  assert.equal(metrics.value("etcd_debugging_auth_revision"), 6);
});

test("the leader's automatic actions are counted from zero, and each one is logged and announced", async () => {
  const host = new BareHost();
  const log = new RecordedLog();
  host.log = log;
  const member = await host.start();
  const metrics = member.ports.metrics as RecordedMetrics;
  const counts = (action: string) =>
    ["ok", "failed"].map((result) => metrics.value("etcd_ts_automatic_actions_total", { action, result }));
  for (const action of ["add-learner", "promote", "remove", "replace", "replace-witness", "transfer-leadership"]) {
    assert.deepEqual(counts(action), [0, 0], action);
  }

  const announced: string[] = [];
  member.events.acted.subscribe(({ action }) => announced.push(action));
  recordAction(member, { action: "promote", memberId: 0xan, reason: "in sync" });
  recordAction(member, { action: "remove", reason: "dead", error: new Error("timeout") });

  assert.deepEqual(
    [counts("promote"), counts("remove"), announced],
    [
      [1, 0],
      [0, 1],
      ["promote", "remove"],
    ],
  );
  assert.deepEqual(log.take(/automatic action/), [
    ["info: automatic action", { action: "promote", "member-id": "a", reason: "in sync" }],
    ["warn: automatic action failed", { action: "remove", reason: "dead", error: "timeout" }],
  ]);
});

test("an entry that takes longer than the threshold to apply is counted, and logged with its request", async () => {
  const host = new BareHost();
  const log = new RecordedLog();
  host.log = log;
  const member = await host.start({ warningApplyMs: -1 });
  await put(host, member, "a");

  const slow = log.take(/^warn: apply request took too long$/).map(([, fields]) => fields);
  const first = { took: "0.000ms", "expected-duration": "-1ms", prefix: "", request: "conf_change", "raft-index": 1 };
  assert.deepEqual(slow[0], first);
  assert.ok(slow.some((fields) => /put/.test(String(fields?.["request"]))));
  assert.equal((member.ports.metrics as RecordedMetrics).value("etcd_server_slow_apply_total"), slow.length);

  host.disk = host.disk.killProcess();
  await host.start({ warningApplyMs: 0 });
  assert.deepEqual(log.take(/took too long/), []);
});
