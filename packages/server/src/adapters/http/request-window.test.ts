import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { waitMs } from "../../lib/wait.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { RequestWindow } from "./request-window.ts";

function fixture() {
  const clock = new FakeClock();
  const window = new RequestWindow(clock);

  /** Makes `count` requests at once, and returns the highest concurrency and the number of timeouts. */
  return async (count: number, roundTripMs: number) => {
    const seen = { peak: 0, timeouts: 0 };
    let running = 0;
    const request = async () => {
      seen.peak = Math.max(seen.peak, ++running);
      await waitMs(clock, roundTripMs);
      running--;
    };

    for (let i = 0; i < count; i++) window.run(10_000, request).catch(() => seen.timeouts++);
    for (let ms = 0; ms < 15_000; ms += 10) {
      clock.advance(10);
      await setImmediate();
    }
    return seen;
  };
}

test("the window grows for a distant peer, and is small again for a later burst that ends quickly", async () => {
  const burst = fixture();
  assert.equal((await burst(2_000, 400)).timeouts, 0);
  assert.deepEqual(await burst(100, 10), { peak: 16, timeouts: 0 });
});

test("a peer that does not respond gets at most 1,024 requests, and the others time out", async () => {
  assert.deepEqual(await fixture()(1_100, 60_000), { peak: 1_024, timeouts: 76 });
});
