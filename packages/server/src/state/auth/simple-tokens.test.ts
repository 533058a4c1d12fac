import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock } from "../../ports/testing/index.ts";
import { SimpleTokens } from "./simple-tokens.ts";

test("a token lives on with each use and ends its time after the last one", () => {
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

test("a user who is sent away gets new tokens, the old ones have ended", () => {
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

test("expired tokens go when others come, those in use stay, and there are never too many", () => {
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
