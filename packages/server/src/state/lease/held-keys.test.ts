import assert from "node:assert/strict";
import { test } from "node:test";
import { HeldKeys } from "./held-keys.ts";

test("the bounds of a lease's keys cover every key that was attached to it", () => {
  const held = new HeldKeys();
  for (const key of ["m", "c", "x", "d", "w"]) held.attach(1n, key);

  assert.deepEqual([held.of(1n)?.first, held.of(1n)?.last, held.sorted(1n)], ["c", "x", ["c", "d", "m", "w", "x"]]);
});

test("a key belongs to the lease of its last attachment, and a lease without keys is forgotten", () => {
  const held = new HeldKeys();
  held.attach(1n, "a");
  held.attach(2n, "a");
  assert.deepEqual([held.of(1n), [...held.pairs()]], [undefined, [["a", 2n]]]);

  held.detach("a");
  held.detach("unknown");
  assert.deepEqual([held.of(2n), held.leaseOf("a"), held.sorted(2n)], [undefined, undefined, []]);
});

test("the keys of a released lease keep their lease until each is detached", () => {
  const held = new HeldKeys();
  held.attach(1n, "a");
  assert.deepEqual([held.release(1n), held.release(1n), held.leaseOf("a")], [["a"], [], 1n]);

  held.detach("a");
  assert.equal(held.leaseOf("a"), undefined);
});
