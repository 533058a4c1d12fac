// Tests the pauses and reports of automatic defragmentation.
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import { AutoDefrag, type AutoDefragParts, type DueDefrag } from "./auto-defrag.ts";
import type { PeerSpace } from "./space-report.ts";

const mebibyte = 2 ** 20;
const idle = { isDefragmenting: false, hasRoom: true };
const peers = (...reports: PeerSpace["report"][]) => ({
  requestPeers: async () => reports.map((report) => ({ id: "2", report })),
});

/**
 * Returns the defragmentation of the second member. Its file has 10 MiB in use and 5 MiB free, and does not shrink by
 * default.
 */
function fixture(parts: Partial<AutoDefragParts> = {}, given: Partial<DueDefrag> = {}) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const metrics = new RecordedMetrics();
  const sizes = { sizeBytes: 15 * mebibyte, sizeInUseBytes: 10 * mebibyte };
  const due = {
    urgency: "routine" as const,
    obstacle: undefined,
    cause: "free" as const,
    neededDiskBytes: 7,
    ...given,
  };
  const defrag = new AutoDefrag({
    clock,
    log,
    metrics,
    sizes: () => ({ ...sizes }),
    isCompacting: () => false,
    isAlarmed: () => false,
    requestPeers: async () => [],
    rank: () => 1,
    isStopped: () => false,
    defragment: async () => {},
    ...parts,
  });

  /** Checks once after each pause, and returns the number of successful runs after each check. */
  const runsAfter = async (...pausesMs: number[]) => {
    const runs: unknown[] = [];
    for (const ms of pausesMs) {
      clock.advance(ms);
      await defrag.check(due);
      runs.push(metrics.value("etcd_server_auto_defrag_total", { result: "success" }));
    }
    return runs;
  };
  return { defrag, due, clock, log, metrics, sizes, runsAfter };
}

test("a routine run waits for five seconds, and one near the quota neither for those nor for a pause", async () => {
  assert.deepEqual(await fixture().runsAfter(0, 4999, 1), [0, 0, 1]);
  assert.deepEqual(await fixture({}, { urgency: "soon" }).runsAfter(0, 0), [1, 2]);
});

test("the pause after a run is fifty times its duration, but from ten seconds to an hour", async () => {
  for (const [tookMs, restMs] of [
    [0, 10_000],
    [1000, 50_000],
    [100_000, 3_600_000],
  ] as const) {
    const { clock, runsAfter } = fixture({ defragment: async (): Promise<void> => clock.advance(tookMs) });
    assert.deepEqual(await runsAfter(0, 5000, 0, restMs - 1, 1), [0, 1, 1, 1, 2]);
  }
});

test("a run is logged with the sizes before and after, and the reclaimed bytes are counted", async () => {
  const defragment = async () => {
    sizes.sizeBytes = 11 * mebibyte;
    clock.advance(250);
  };
  const { sizes, clock, log, metrics, runsAfter } = fixture({ defragment });
  await runsAfter(0, 5000);

  assert.deepEqual(log.take(), [
    [
      "info: starting automatic defragmentation",
      { cause: "free", "current-db-size-bytes": 15 * mebibyte, "current-db-size-in-use-bytes": 10 * mebibyte },
    ],
    ["info: finished automatic defragmentation", { "current-db-size-bytes": 11 * mebibyte, took: "250ms" }],
  ]);
  assert.equal(metrics.value("etcd_server_auto_defrag_reclaimed_bytes_total"), 4 * mebibyte);
});

test("a run waits for room on the disk, and warns once", async () => {
  const { defrag, due, log, metrics, runsAfter } = fixture({}, { obstacle: "disk" });
  const postponed = () => [defrag.obstacle, metrics.value("etcd_server_auto_defrag_postponed")];

  await runsAfter(0, 5000, 2000);
  assert.deepEqual(postponed(), ["disk", 1]);
  assert.deepEqual(
    log.take(/the disk has no room/).map(([, fields]) => fields),
    [{ "needed-bytes": 7 }],
  );

  due.obstacle = undefined;
  assert.deepEqual([await runsAfter(0), postponed()], [[1], [undefined, 0]]);
});

test("a run waits for a snapshot and for peers, and logs which", async () => {
  for (const [parts, reason] of [
    [{}, "snapshot"],
    [peers(idle, { ...idle, isDefragmenting: true }), "peer-defragmenting"],
    [peers("unsupported", "unreachable"), "peer-unreachable"],
  ] as const) {
    const { log, runsAfter } = fixture(parts, reason === "snapshot" ? { obstacle: reason } : {});
    await runsAfter(0, 5000);
    assert.deepEqual(log.take(), [["info: postponed automatic defragmentation", { reason }]]);
  }
});

test("an unreachable peer delays a run by ten minutes, and for ever if the members that respond are no majority", async () => {
  assert.deepEqual(await fixture(peers(idle, "unreachable")).runsAfter(0, 599_999, 11_999, 1), [0, 0, 0, 1]);
  assert.deepEqual(await fixture(peers("unreachable")).runsAfter(0, 6_000_000), [0, 0]);
});

test("a failed run is counted and retried after a minute, unless the member has stopped", async () => {
  const { log, metrics, runsAfter } = fixture({ defragment: () => Promise.reject("broken") });
  await runsAfter(0, 5000, 59_999, 1);
  assert.equal(metrics.value("etcd_server_auto_defrag_total", { result: "failure" }), 2);
  assert.deepEqual(log.take(/^warn/)[0], ["warn: automatic defragmentation failed; will retry", { error: "broken" }]);

  for (const parts of [{}, { requestPeers: () => Promise.reject("closed") }]) {
    const stopped = fixture({ isStopped: () => true, ...parts });
    assert.deepEqual([await stopped.runsAfter(0, 5000), stopped.log.take()], [[0, 0], []]);
  }
});

test("the ten minutes for an unreachable peer count from the time when a run became worthwhile", async () => {
  const runsAt = (ms: number) => fixture(peers(idle, "unreachable")).runsAfter(7_000, ms);

  assert.deepEqual([...(await runsAt(599_999)), ...(await runsAt(600_000))], [0, 0, 0, 1]);
});

test("a run waits up to ten minutes for a compaction", async () => {
  assert.deepEqual(await fixture({ isCompacting: () => true }).runsAfter(0, 599_999, 1), [0, 0, 1]);
});

test("a run that failed beside writes is repeated as soon as NOSPACE stops them, but only once", async () => {
  let isAlarmed = false;
  const parts = { defragment: () => Promise.reject("no space"), isAlarmed: () => isAlarmed };
  const { metrics, runsAfter } = fixture(parts, { urgency: "now" });
  const failures = () => metrics.value("etcd_server_auto_defrag_total", { result: "failure" });

  await runsAfter(0, 1000);
  assert.equal(failures(), 1);

  isAlarmed = true;
  await runsAfter(0, 1000, 1000);
  assert.equal(failures(), 2);
});
