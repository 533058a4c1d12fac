import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { AutoDefrag } from "./auto-defrag.ts";
import type { Urgency } from "./space-policy.ts";
import type { PeerSpace } from "./space-report.ts";

const mebibyte = 1024 * 1024;

/**
 * Returns `count` members, each with a 100 MiB backend file of which 10 MiB is in use. A defragmentation takes three
 * seconds. `others` are the reports of additional peers.
 */
function fixture(count: number, others: PeerSpace["report"][] = []) {
  const world = { nowMs: 0, fails: false, mostRunning: 0, runs: 0 };
  const running: { endMs: number; end(): void }[] = [];
  const sizes = Array.from({ length: count }, () => ({ sizeBytes: 100 * mebibyte, sizeInUseBytes: 10 * mebibyte }));
  const reportsFor = (rank: number) =>
    members.filter((_, i) => i !== rank).map(({ isClaimed }) => ({ isDefragmenting: isClaimed, hasRoom: true }));
  const members: AutoDefrag[] = sizes.map(
    (size, rank) =>
      new AutoDefrag({
        clock: { nowMs: () => world.nowMs },
        log: silentLogger,
        metrics: new RecordedMetrics(),
        sizes: () => ({ ...size }),
        isCompacting: () => false,
        isAlarmed: () => false,
        requestPeers: async () => [...reportsFor(rank), ...others].map((report) => ({ id: "1", report })),
        rank: () => rank,
        isStopped: () => false,
        defragment: async () => {
          world.runs++;
          if (world.fails) throw new Error("EIO");
          await new Promise<void>((end) => running.push({ endMs: world.nowMs + 3000, end }));
          size.sizeBytes = size.sizeInUseBytes;
        },
      }),
  );
  const pass = async (seconds: number, urgency: Urgency = "routine") => {
    for (let i = 0; i < seconds; i++, world.nowMs += 1000) {
      for (const [at, member] of members.entries()) {
        const { sizeBytes, sizeInUseBytes } = sizes[at]!;
        const due = { urgency, obstacle: undefined, cause: "free", neededDiskBytes: 0 } as const;
        void member.check(sizeBytes >= 1.5 * sizeInUseBytes ? due : undefined);
      }
      for (let hop = 0; hop < 20; hop++) await undefined;
      world.mostRunning = Math.max(world.mostRunning, running.length);
      if (running[0] !== undefined && running[0].endMs <= world.nowMs) running.shift()!.end();
    }
  };
  return { world, sizes, members, pass };
}

test("members that all need defragmentation defragment one at a time, even if a Go etcd member sends no space report", async () => {
  const { world, pass } = fixture(5, ["unsupported"]);
  await pass(90);
  assert.deepEqual([world.runs, world.mostRunning], [5, 1]);
});

test("a backend file that is fragmented only briefly, and then mostly in use, is not defragmented", async () => {
  const { world, sizes, pass } = fixture(1);
  await pass(3);
  sizes[0]!.sizeInUseBytes = 70 * mebibyte;
  await pass(60);
  assert.equal(world.runs, 0);
});

test("members near their quota still take turns, unless their writes are about to be refused", async () => {
  for (const [urgency, mostRunning] of [
    ["soon", 1],
    ["now", 3],
  ] as const) {
    const { world, pass } = fixture(3);
    await pass(20, urgency);
    assert.deepEqual([world.runs, world.mostRunning], [3, mostRunning]);
  }
});

test("an unreachable member postpones defragmentation for ten minutes, and an unreachable majority postpones it indefinitely", async () => {
  const degraded = fixture(1, ["unreachable", "unsupported"]);
  const cutOff = fixture(1, ["unreachable", "unreachable"]);
  await degraded.pass(590);
  assert.equal(degraded.world.runs, 0);
  await Promise.all([degraded.pass(30), cutOff.pass(700)]);
  assert.deepEqual([degraded.world.runs, cutOff.world.runs], [1, 0]);
});

test("the interval between defragmentations is fifty times their duration, and a failed defragmentation is retried after a minute", async () => {
  const { world, sizes, pass } = fixture(1);
  await pass(12);
  sizes[0]!.sizeBytes = 100 * mebibyte;
  await pass(130);
  assert.equal(world.runs, 1);
  world.fails = true;
  await pass(100);
  assert.equal(world.runs, 2);
  await pass(30);
  assert.equal(world.runs, 3);
});
