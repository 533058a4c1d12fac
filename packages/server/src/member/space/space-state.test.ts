// Tests the state of its store that a member reports, and when free pages count against the quota.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RecordedMetrics } from "../../ports/testing/index.ts";
import { BareHost, put } from "../testing/index.ts";

test("a member has room below 95 % of its quota, and reports its usage and the quota warning", async () => {
  const host = new BareHost();
  const { space, local, ports } = await host.start({ quotaBackendBytes: 1000 });
  const gauges = () =>
    ["used_bytes", "warning"].map((name) =>
      (ports.metrics as RecordedMetrics).value(`etcd_server_quota_backend_${name}`),
    );

  local.backendQuota.usage.discount = () => 949;
  assert.deepEqual([space.report.hasRoom, gauges()], [true, [949, 0]]);
  local.backendQuota.usage.discount = () => 950;
  await host.pass(1000);
  assert.deepEqual(
    [space.report.hasRoom, space.state.usedBytes, space.state.isNearQuota, gauges()],
    [false, 950, true, [950, 1]],
  );
});

test("a defragmentation is reported to peers, the dashboard and the metrics while it runs, even if it fails", async (t) => {
  const host = new BareHost();
  const member = await host.start();
  const metrics = member.ports.metrics as RecordedMetrics;
  const running = () => [
    member.space.report.isDefragmenting,
    member.space.state.isDefragmenting,
    metrics.value("etcd_disk_defrag_inflight"),
  ];
  t.mock.method(member.state.backend, "defragment", () => Promise.reject(new Error("EIO")));

  const failed = assert.rejects(member.defragment(), /EIO/);
  assert.deepEqual(running(), [true, true, 1]);
  await failed;
  assert.deepEqual([running(), metrics.value("etcd_disk_backend_defrag_duration_seconds")], [[false, false, 0], 1]);
});

test("free pages count only if the store exceeds half of the quota and the disk is known to have less than 128 MiB", async (t) => {
  const countsWith = async (quotaBackendBytes: number | undefined, freeBytes: number | undefined) => {
    const host = new BareHost();
    const member = await host.start({ quotaBackendBytes });
    await put(host, member, "a");
    Object.defineProperty(member.state.backend, "sizeBytes", { value: 500_000 });
    t.mock.method(host.disk, "freeBytes", async () => freeBytes ?? Promise.reject(new Error("EIO")));
    await host.pass(1000);
    return member.local.backendQuota.usage.countsFreePages;
  };
  const low = 128 * 2 ** 20 - 1;

  assert.equal(await countsWith(999_999, low), true);
  assert.deepEqual([await countsWith(1_000_000, low), await countsWith(undefined, low)], [false, false]);
  assert.deepEqual([await countsWith(999_999, low + 1), await countsWith(999_999, undefined)], [false, false]);
});
