import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeClock } from "./node-clock.ts";

const settle = (clock: NodeClock) => new Promise<void>((done) => clock.endOfTurn(done));

test("monotonic time does not go backward, and wall time matches the system clock", () => {
  const clock = new NodeClock();
  const first = clock.nowMs();
  assert.ok(clock.nowMs() >= first);
  assert.ok(Math.abs(clock.wallMs() - Date.now()) < 1000);
});

test("a timer with a fractional delay does not fire early", async () => {
  const clock = new NodeClock();
  const startMs = clock.nowMs();
  const elapsedMs = await new Promise<number>((done) => clock.setTimer(2.5, () => done(clock.nowMs() - startMs)));
  assert.ok(elapsedMs >= 2.5, `${elapsedMs}`);
});

test("a cancelled timer does not fire, and a timer set for years does not fire early", async () => {
  const clock = new NodeClock();
  let ran = 0;
  clock.setTimer(0, () => ran++).cancel();
  const far = clock.setTimer(1e12, () => ran++);
  await new Promise<void>((done) => clock.setTimer(5, done));
  far.cancel();
  far.cancel();
  assert.equal(ran, 0);
});

test("end-of-turn work runs in order, after the current turn, and 100 callbacks share two setImmediate() calls", async () => {
  const clock = new NodeClock();
  const order: string[] = [];
  const countImmediates = () => process.getActiveResourcesInfo().filter((kind) => kind === "Immediate").length;
  const before = countImmediates();
  for (let i = 0; i < 100; i++) clock.endOfTurn(() => order.push(`${i}`));
  order.push("turn");
  const immediates = countImmediates() - before;
  await settle(clock);
  assert.equal(immediates, 2);
  assert.deepEqual(order, ["turn", ...Array.from({ length: 100 }, (_, i) => `${i}`)]);
});

test("afterTurn() callbacks run after the end-of-turn callbacks and their promises, and before the next turn", async () => {
  const clock = new NodeClock();
  const order: string[] = [];
  clock.endOfTurn(() => {
    clock.afterTurn(() => order.push("sent"));
    clock.endOfTurn(() => order.push("next turn"));
    void (async () => {
      for (let hop = 0; hop < 10; hop++) await undefined;
      clock.afterTurn(() => order.push("sent, too"));
      order.push("answered");
    })();
  });
  clock.endOfTurn(() => order.push("end of turn"));
  await settle(clock);
  await settle(clock);
  assert.deepEqual(order, ["end of turn", "answered", "sent", "sent, too", "next turn"]);
});

test("an afterTurn() callback runs after that turn's end-of-turn callbacks, even if it was registered first", async () => {
  const clock = new NodeClock();
  const order: string[] = [];
  clock.afterTurn(() => order.push("sent"));
  clock.endOfTurn(() => order.push("end of turn"));
  await new Promise<void>((done) => clock.afterTurn(done));
  assert.deepEqual(order, ["end of turn", "sent"]);
});

test("work scheduled at the end of a turn runs at the end of the next", async () => {
  const clock = new NodeClock();
  const order: string[] = [];
  clock.endOfTurn(() => {
    clock.endOfTurn(() => order.push("second turn"));
    order.push("first turn");
  });
  clock.endOfTurn(() => order.push("still first"));
  await settle(clock);
  await settle(clock);
  assert.deepEqual(order, ["first turn", "still first", "second turn"]);
});

test("a timer without delay fires in the next turn, so that sliced work does not sleep between its slices", async () => {
  const clock = new NodeClock();
  let fired = 0;
  const again = (): unknown => ++fired < 100 && clock.setTimer(0, again);

  clock.setTimer(0, again);
  for (let turn = 1; turn <= 100; turn++) {
    await new Promise(setImmediate);
    assert.equal(fired, turn);
  }
});
