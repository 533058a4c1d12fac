import assert from "node:assert/strict";
import { test } from "node:test";
import type { V2Call, V2History } from "./v2-history.ts";
import type { V2Model } from "./v2-model.ts";
import { endProblem, V2Times } from "./v2-times.ts";

const calledWallMs = Date.parse("2020-01-01T00:00:00Z");

function asked(form: Readonly<Record<string, string>>): V2Call {
  const times = { calledMs: 0, returnedMs: 100, calledWallMs, returnedWallMs: calledWallMs + 100 };
  return { asked: { method: "PUT", form }, ...times } as unknown as V2Call;
}

const made = (expiration?: string) => ({ action: "create", node: { key: "/d", ...(expiration && { expiration }) } });

test("endProblem() reports a node without an expiration if its request had a TTL, and accepts it otherwise", () => {
  assert.match(endProblem(made(), { author: asked({ ttl: "4" }), knownMs: 50 })!, /no end/);
  assert.equal(endProblem(made(), { author: asked({}), knownMs: 50 }), undefined);
});

test("endProblem() accepts a node's expiration only if it matches the TTL of the request that created the node", () => {
  const ends = made("2020-01-01T00:00:04Z");
  assert.match(endProblem(ends, { author: asked({}), knownMs: 50 })!, /asked for no end/);
  assert.match(endProblem(ends, { author: asked({ ttl: "2" }), knownMs: 50 })!, /asked for between/);
  assert.equal(endProblem(ends, { author: asked({ ttl: "4" }), knownMs: 50 }), undefined);
});

const leader = 0;
const follower = 1;

/**
 * Sends one write to each of these hosts, a second apart, after a node has expired. Returns whether the check objects
 * if the last write still finds that node.
 */
function isOverdue(hosts: readonly number[]): boolean {
  const calls = hosts.map((host, at) => {
    const calledMs = 1_000 * (at + 1);
    return { ...asked({}), host, index: at + 1, calledMs, returnedMs: calledMs + 10 };
  });
  const samples = [0, 10_000].map((ms, at) => ({ at, ms, host: leader, leads: true, offsetMs: 0 }));
  const times = new V2Times({ beginMs: calledWallMs, samples, calls } as unknown as V2History);
  const nodes = new Map([["/d", { expiration: "2020-01-01T00:00:00.500Z" }]]);

  times.checkPresent({ nodes } as unknown as V2Model, calls.at(-1)!);
  return times.complaints.length > 0;
}

test("checkPresent() reports an expired node once the leader's own calls show that it could remove it", () => {
  assert.equal(isOverdue([leader, leader]), true);
  assert.equal(isOverdue([leader, leader, follower]), true);
});

test("checkPresent() takes no call to a follower as proof that the leader has proposed an expiry", () => {
  assert.equal(isOverdue([follower, leader]), false);
  assert.equal(isOverdue([leader, follower]), false);
});
