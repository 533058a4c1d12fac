import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { rowWindow, scrollTo } from "./row-window.ts";

const view = { rowPx: 26, viewPx: 600 };

test("rowWindow() gives a short list its unscaled height, and starts at the first row", () => {
  const { heightPx, from, to, topPx } = rowWindow({ ...view, rows: 100, scrollPx: 0 });
  assert.deepEqual([heightPx, from, to, topPx], [2600, 0, 28, 0]);
});

test("the visible rows cover the viewport at any scroll position, for any list length", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 5_000_000 }), fc.double({ min: 0, max: 1, noNaN: true }), (rows, share) => {
      const { heightPx } = rowWindow({ ...view, rows, scrollPx: 0 });
      const scrollPx = share * Math.max(0, heightPx - view.viewPx);
      const { from, to, topPx } = rowWindow({ ...view, rows, scrollPx });
      const bottomPx = topPx + (to - from) * view.rowPx;
      assert.ok(topPx <= scrollPx + 0.01 && (to === rows || bottomPx >= scrollPx + view.viewPx - 0.01));
      assert.ok(to - from < 45);
      if (share === 1) assert.equal(to, rows);
    }),
  );
});

test("scrollTo() scrolls any row into view, and does not move if it is already visible", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 5_000_000 }), fc.nat(), (rows, wanted) => {
      const row = wanted % rows;
      const scrollPx = scrollTo(row, { ...view, rows, scrollPx: 0 });
      const { from, topPx } = rowWindow({ ...view, rows, scrollPx });
      const rowTopPx = topPx + (row - from) * view.rowPx;
      assert.ok(rowTopPx >= scrollPx - 0.1 && rowTopPx + view.rowPx <= scrollPx + view.viewPx + 0.1);
      assert.ok(Math.abs(scrollTo(row, { ...view, rows, scrollPx }) - scrollPx) < 0.1);
    }),
  );
});
