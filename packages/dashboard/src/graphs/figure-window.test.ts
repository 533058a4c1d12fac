import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistoryReport } from "@etcd-ts/server";
import { FigureWindow, timesOfAll } from "./figure-window.ts";

const answer = (startMs: number, stepMs: number, put: readonly (number | null)[]) =>
  ({ startMs, stepMs, series: { put, range: put.map(() => 1) } }) as unknown as HistoryReport;

test("FigureWindow prefers the newer response where two overlap, and fills a gap between responses with null", () => {
  const window = new FigureWindow("live");
  window.add(answer(10_000, 1000, [1, 2, 3]));
  window.add(answer(12_000, 1000, [30, 4]));
  window.add(answer(15_000, 1000, [6]));
  assert.deepEqual(window.sum(["put"]), [1, 2, 30, 4, null, 6]);
  assert.deepEqual(window.timesMs, [10_000, 11_000, 12_000, 13_000, 14_000, 15_000]);
  assert.deepEqual(window.sum(["put", "range"]), [2, 3, 31, 5, null, 7]);
  assert.equal(window.nextMs(20_000), 16_000);
});

test("in a live window, a 5-second sample fills each of the five seconds that it covers", () => {
  const window = new FigureWindow("live");
  window.add(answer(10_000, 5000, [7]));
  window.add(answer(15_000, 1000, [8]));
  assert.deepEqual(window.sum(["put"]), [7, 7, 7, 7, 7, 8]);
});

test("a one-hour window requests only 5-second samples, and keeps an hour of them", () => {
  const window = new FigureWindow("hour");
  assert.equal(window.nextMs(5_000_000), undefined);
  window.add(answer(0, 5000, Array(720).fill(1)));
  assert.ok(window.nextMs(3_600_000)! < 3_600_000 - 120_000);
  window.add(answer(3_500_000, 5000, Array(30).fill(2)));
  assert.deepEqual([window.timesMs.length, window.sum(["put"]).at(-1), window.sum(["put"])[0]], [720, 2, 1]);
  window.add(answer(3_650_000, 1000, [3]));
  assert.equal(window.sum(["put"]).at(-1), 2);
});

test("FigureWindow discards its samples when the member's clock jumps backward", () => {
  const window = new FigureWindow("live");
  window.add(answer(100_000, 1000, [1, 2]));
  window.add(answer(5_000, 1000, [3]));
  assert.deepEqual([window.timesMs, window.sum(["put"])], [[5_000], [3]]);
});

test("members that started at different times share one time axis", () => {
  const old = new FigureWindow("hour");
  const young = new FigureWindow("hour");
  old.add(answer(10_000, 5000, [1, 2, 3, 4]));
  young.add(answer(20_000, 5000, [8, 9, 10]));
  const timesMs = timesOfAll([old, young, new FigureWindow("hour")], "hour");
  assert.deepEqual(timesMs, [10_000, 15_000, 20_000, 25_000, 30_000]);
  assert.deepEqual(old.sum(["put"], timesMs), [1, 2, 3, 4, null]);
  assert.deepEqual(young.sum(["put"], timesMs), [null, null, 8, 9, 10]);
});
