// A unit test: the metrics adapter that this file imports does no I/O.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PromMetrics } from "../../adapters/index.ts";
import { FigureHistory } from "../../api/dashboard/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";

const hourMs = 3_600_000;

function start() {
  const clock = new FakeClock();
  const metrics = new PromMetrics({ process: false });
  let cpuSeconds = 0;
  const levels = () => ({ leases: 2, clients: 3, heapBytes: 4, rssBytes: 5, cpuSeconds });
  clock.advance(300);
  const history = new FigureHistory({ metrics, levels }, { clock, onSecond: () => {} });
  history.start();
  const labels = { type: "Put", success: "true" };
  const name = "etcd_server_request_duration_seconds";
  const puts = metrics.histogram({ name, help: "", labels, buckets: [1], isFine: true });
  /** Advances the clock, with `putsPerSecond` puts of 2 ms in each second. */
  const run = (seconds: number, putsPerSecond: number) => {
    for (let second = 0; second < seconds; second++) {
      for (let i = 0; i < putsPerSecond; i++) puts.observe(0.002);
      cpuSeconds += 0.25;
      clock.advance(1000);
    }
  };
  return { clock, history, run };
}

test("the last hour's history shows a burst of puts from ten minutes ago, at a resolution of five seconds", () => {
  const { clock, history, run } = start();
  run(600, 0);
  run(60, 10);
  run(600, 0);
  const { startMs, stepMs, series } = history.since(clock.wallMs() - hourMs);
  assert.equal(stepMs, 5_000);
  const busy = series.put.flatMap((rate, at) => (rate! > 9 ? [startMs + at * stepMs] : []));
  assert.ok(busy.length >= 11 && busy.length <= 13);
  assert.ok(Math.abs(clock.wallMs() - busy[0]! - 660_000) < 10_000);
  assert.deepEqual([series.writeP99[0], Math.round(series.writeP99[125]!)], [null, 2]);
  assert.deepEqual([series.leases.at(-1), series.cpu.at(-1)], [2, 0.25]);
});

test("a dashboard page that keeps polling the history gets each second's sample exactly once", () => {
  const { clock, history, run } = start();
  run(10, 1);
  let sinceMs = clock.wallMs() - 5_000;
  const seen: number[] = [];
  for (let round = 0; round < 10; round++) {
    const { startMs, stepMs, series } = history.since(sinceMs);
    assert.equal(stepMs, 1_000);
    for (const at of series.put.keys()) seen.push(startMs + at * stepMs);
    sinceMs = startMs + stepMs * series.put.length;
    run(round % 3, 1);
  }
  assert.deepEqual(
    seen,
    seen.map((_, at) => seen[0]! + at * 1_000),
  );
  assert.ok(seen.length >= 12);
});

test("at most an hour of samples is kept, and the oldest are dropped first", () => {
  const { clock, history, run } = start();
  run(4_000, 0);
  const all = history.since(undefined);
  assert.equal(all.series.put.length, 720);
  assert.ok(Math.abs(clock.wallMs() - all.startMs - hourMs) <= 5_000);
  assert.deepEqual(history.since(clock.wallMs() + 60_000).series.put, []);
});

test("after the wall clock jumps, the timestamps of the samples follow the new time", () => {
  const { clock, history, run } = start();
  run(10, 0);
  clock.jumpWall(hourMs);
  run(5, 0);
  const { startMs, series } = history.since(clock.wallMs() - 3_000);
  assert.ok(Math.abs(startMs + 1000 * series.put.length - clock.wallMs()) <= 1_000);
});
