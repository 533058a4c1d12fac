import assert from "node:assert/strict";
import { test } from "node:test";
import { PauseWindow } from "./pause-window.ts";

/** Returns a window that is ticked every 100 ms. */
function fixture() {
  const clock = { realMs: 0, leaptMs: 0, nowMs: () => clock.realMs + clock.leaptMs };
  const window = new PauseWindow(clock, 100);
  window.tick();

  /** Lets the next tick come `pausedMs` late. */
  const pause = (pausedMs: number) => {
    clock.realMs += 100 + pausedMs;
    window.tick();
  };
  /** Returns for how long the window stays open. */
  const openMs = () => {
    const startMs = clock.realMs;
    while (window.isOpen()) clock.realMs++;
    return clock.realMs - startMs;
  };
  return { clock, window, pause, openMs };
}

test("a pause of more than 250 ms opens a window of half its length, and of at most two seconds", () => {
  const { pause, openMs } = fixture();
  const lengths = [250, 252, 9000, 600].map((pausedMs) => {
    pause(pausedMs);
    return openMs();
  });

  assert.deepEqual(lengths, [0, 126, 2000, 300]);
});

test("a short pause that begins within a window starts that window again, and one at its end does not", () => {
  const lengths = [202, 200].map((halfMs) => {
    const { pause, openMs } = fixture();
    pause(2 * halfMs);
    pause(0);
    pause(300);
    return openMs();
  });

  assert.deepEqual(lengths, [202, 150]);
});

test("a window that has just ended cannot be extended", () => {
  const { window, pause, openMs } = fixture();
  pause(600);
  openMs();
  window.extend();

  assert.equal(window.isOpen(), false);
});

test("a leap of the clock is no pause", () => {
  const { clock, window } = fixture();
  clock.leaptMs += 60_000;
  assert.equal(window.isOpen(), false);
});
