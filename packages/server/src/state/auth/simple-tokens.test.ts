import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { SimpleTokens } from "./simple-tokens.ts";

test("a token's TTL restarts with each use", () => {
  const clock = new FakeClock();
  const tokens = new SimpleTokens(clock, { ttlMs: 1000 });
  tokens.assign("a", "u");
  for (let use = 0; use < 5; use++) {
    clock.advance(900);
    assert.equal(tokens.use("a"), "u");
  }
  clock.advance(1001);
  assert.equal(tokens.use("a"), undefined);
  assert.equal(tokens.use("b"), undefined);
});

test("the time in a login's entry counts only if the entry is late, and never extends the TTL", () => {
  const clock = new FakeClock();
  const tokens = new SimpleTokens(clock, { ttlMs: 1000 });
  const assign = (token: string, index: number, ageMs: number) =>
    tokens.assign(token, "u", { index, timeMs: clock.wallMs() - ageMs });

  tokens.markLate(10);
  tokens.markLate(5);
  assign("late and old", 10, 1001);
  assign("late and recent", 9, 900);
  assign("late, from a clock that is ahead", 8, -60_000);
  assign("in time, from a clock that is behind", 11, 60_000);
  tokens.assign("late, without a time", "u", { index: 7, timeMs: undefined });

  assert.equal(tokens.use("late and old"), undefined);
  for (const token of ["late and recent", "in time, from a clock that is behind", "late, without a time"])
    assert.equal(tokens.use(token), "u", token);
  clock.advance(1001);
  assert.equal(tokens.use("late, from a clock that is ahead"), undefined);
});

test("after a user's tokens are invalidated, the old ones fail and new ones work", () => {
  const tokens = new SimpleTokens(new FakeClock(), { ttlMs: 1000 });
  tokens.assign("a", "u");
  tokens.assign("b", "other");
  tokens.forget("u");
  tokens.assign("c", "u");
  assert.deepEqual(
    ["a", "b", "c"].map((token) => tokens.use(token)),
    [undefined, "other", "u"],
  );
  tokens.clear();
  assert.equal(tokens.use("c"), undefined);
});

test("assign() evicts expired tokens, keeps recently used ones, and never stores more than countMax tokens", () => {
  const clock = new FakeClock();
  const tokens = new SimpleTokens(clock, { ttlMs: 1000, countMax: 50 });
  for (let i = 0; i < 40; i++) tokens.assign(`old ${i}`, "u");
  clock.advance(800);
  assert.equal(tokens.use("old 7"), "u");
  clock.advance(800);
  tokens.assign("new", "u");
  assert.equal(tokens.count, 2);
  assert.equal(tokens.use("old 7"), "u");
  for (let i = 0; i < 200; i++) tokens.assign(`many ${i}`, "u");
  assert.equal(tokens.count, 50);
  assert.equal(tokens.use("many 199"), "u");
});
