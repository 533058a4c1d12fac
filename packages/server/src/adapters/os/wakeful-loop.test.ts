import assert from "node:assert/strict";
import { test } from "node:test";
import { WakefulLoop } from "./wakeful-loop.ts";

/** A fake event loop: `step` runs one iteration, which takes 0.01 ms. */
class Rounds {
  nowMs = 1_000;
  waitedMs: number | undefined = 0;
  readonly loop = new WakefulLoop({
    nowMs: () => this.nowMs,
    starvedMs: () => this.waitedMs,
    inNextRound: (run) => this.#next.push(run),
  });
  #next: (() => void)[] = [];

  /** Counts the polling iterations until the loop sleeps. */
  untilAsleep(): number {
    let rounds = 0;
    for (; this.#next.length > 0 && rounds < 1_000; rounds++) this.step();
    return rounds;
  }

  step(): void {
    this.nowMs += 0.01;
    for (const run of this.#next.splice(0)) run();
  }

  /** Runs turns separated by the given interval. */
  turns(count: number, gapMs: number): void {
    for (let i = 0; i < count; i++) {
      this.nowMs += gapMs;
      this.loop.turnBegan();
      this.nowMs += 0.1;
      this.loop.turnEnded();
    }
  }
}

test("the loop stays awake for a moment behind turns in quick succession, and counts it as idle", () => {
  const rounds = new Rounds();
  rounds.turns(100, 0.05);
  const awakeMs = rounds.loop.awakeMs;
  const count = rounds.untilAsleep();
  assert.ok(count > 10 && count < 30, `${count} rounds`);
  assert.ok(Math.abs(rounds.loop.awakeMs - awakeMs - 0.21) < 0.02, `${rounds.loop.awakeMs - awakeMs} ms`);
});

test("the loop sleeps at once when turns come now and then", () => {
  const rounds = new Rounds();
  rounds.turns(100, 0.05);
  rounds.untilAsleep();
  rounds.turns(1, 3);
  assert.equal(rounds.untilAsleep(), 0);
});

test("the loop sleeps where each tenth turn comes late, until few do", () => {
  const rounds = new Rounds();
  for (let i = 0; i < 100; i++) {
    rounds.turns(1, 1);
    rounds.turns(9, 0.05);
    assert.equal(rounds.untilAsleep(), 0);
  }
  rounds.turns(100, 0.05);
  assert.ok(rounds.untilAsleep() > 10);
});

test("the loop sleeps while processors are scarce, and where nobody can tell", () => {
  const rounds = new Rounds();
  rounds.turns(100, 0.05);
  rounds.untilAsleep();
  rounds.waitedMs = 50;
  rounds.turns(1_000, 0.05);
  rounds.untilAsleep();
  const { awakeMs } = rounds.loop;
  for (let ms = 100; ms < 200; ms++) {
    rounds.waitedMs = ms;
    rounds.turns(10, 0.05);
  }
  assert.ok(rounds.untilAsleep() <= 1, "scarce");
  rounds.waitedMs = undefined;
  rounds.turns(1_000, 0.05);
  assert.ok(rounds.untilAsleep() <= 1, "unknown");
  assert.ok(rounds.loop.awakeMs >= awakeMs);
  rounds.waitedMs = 200;
  rounds.turns(2_000, 0.05);
  assert.ok(rounds.untilAsleep() > 10, "enough again");
});
