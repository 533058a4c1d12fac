import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../ports/testing/index.ts";
import { type ClientEndpoint, EndpointPool } from "./endpoint-pool.ts";

const endpoint = (host: string, priority = 0, weight = 0): ClientEndpoint => ({ host, port: 2379, priority, weight });

function draws(pool: EndpointPool, count: number): Record<string, number> {
  const seen: Record<string, number> = {};
  for (let at = 0; at < count; at++) {
    const host = pool.next()?.host ?? "none";
    seen[host] = (seen[host] ?? 0) + 1;
  }
  return seen;
}

test("endpoints without weights are used round-robin", () => {
  const pool = new EndpointPool([endpoint("a"), endpoint("b"), endpoint("c")], { random: new SeededRandom(1) });
  assert.deepEqual(draws(pool, 9), { a: 3, b: 3, c: 3 });
});

test("endpoints are chosen in proportion to their weights, and an endpoint with weight 0 is chosen occasionally", () => {
  const endpoints = [endpoint("a", 0, 3), endpoint("b", 0, 1), endpoint("c")];
  const { a = 0, b = 0, c = 0 } = draws(new EndpointPool(endpoints, { random: new SeededRandom(1) }), 10_000);
  assert.ok(a / b > 2.7 && a / b < 3.3, `${a} to ${b}`);
  assert.ok(c > 50 && c < 150, `${c}`);
});

test("an endpoint of lower priority is used only while all endpoints of higher priority are unreachable", () => {
  const first = endpoint("first", 1);
  const second = endpoint("second", 2, 10);
  const pool = new EndpointPool([second, first], { random: new SeededRandom(1) });
  assert.deepEqual(draws(pool, 5), { first: 5 });
  pool.failed(first);
  assert.deepEqual(draws(pool, 5), { second: 5 });
  pool.failed(second);
  assert.deepEqual(draws(pool, 1), { none: 1 });
  pool.answered(first);
  assert.deepEqual(draws(pool, 5), { first: 5 });
});
