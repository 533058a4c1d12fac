import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeClock, RecordedLog } from "../../ports/testing/index.ts";
import type { LocalState } from "../local-state.ts";
import { QuotaWarning } from "./quota-warning.ts";

const row = (prefix: string) => ({ prefix: new TextEncoder().encode(prefix), keys: 1, liveBytes: 2, historyBytes: 3 });

/** Returns the warning of a member whose quota is 1000 bytes. */
function fixture(scan = async () => ({ total: row(""), rows: [row("/a/")] })) {
  const clock = new FakeClock();
  const log = new RecordedLog();
  const usage = { bytes: 0 };
  const local = {
    ports: { clock, log },
    options: { quotaBackendBytes: 1000 },
    backendQuota: { usage },
    prefixUsage: { scan },
  };
  const warning = new QuotaWarning(local as unknown as LocalState);

  const check = async (bytes: number, afterMs = 0) => {
    usage.bytes = bytes;
    clock.advance(afterMs);
    await warning.check("keys");
    return log.take(/80% of its quota/)[0]?.[1];
  };
  return { warning, check };
}

test("the warning begins at 80 % of the quota, names the largest prefixes, and ends below 75 %", async () => {
  const { warning, check } = fixture();
  assert.deepEqual([await check(799), warning.isActive], [undefined, false]);

  const largest = [{ prefix: "/a/", keys: 1, "live-bytes": 2, "history-bytes": 3 }];
  const sizes = { "used-bytes": 800, "quota-size-bytes": 1000 };
  assert.deepEqual(await check(800), { cause: "keys", ...sizes, "largest-prefixes": largest });
  await check(750);
  assert.deepEqual([warning.isActive, warning.largest.length], [true, 1]);

  await check(749);
  assert.deepEqual([warning.isActive, warning.largest], [false, []]);
});

test("the warning is repeated hourly, or after ten seconds if it has ended meanwhile", async () => {
  const { check } = fixture();
  await check(900);
  assert.equal(await check(900, 3_599_999), undefined);
  assert.ok(await check(900, 1));

  await check(0);
  assert.equal(await check(900, 9999), undefined);
  assert.ok(await check(900, 1));
});

test("the warning names all keys if there are no prefixes, shortens long ones, and needs none", async () => {
  const prefixesOf = async (scan: Parameters<typeof fixture>[0]) => {
    const { warning, check } = fixture(scan);
    assert.ok(await check(900));
    return warning.largest.map(({ prefix }) => prefix);
  };

  assert.deepEqual(await prefixesOf(async () => ({ total: row(""), rows: [] })), [""]);
  assert.deepEqual(await prefixesOf(async () => ({ total: row(""), rows: [row("x".repeat(300))] })), ["x".repeat(256)]);
  assert.deepEqual(await prefixesOf(() => Promise.reject(new Error("busy"))), []);
});

test("there are no prefixes before a warning, which lists the eight largest of the first two levels", async (t) => {
  const scan = t.mock.fn(async () => ({ total: row(""), rows: [] }));
  const { warning, check } = fixture(scan);
  assert.deepEqual(warning.largest, []);

  await check(900);

  assert.deepEqual(scan.mock.calls[0]?.arguments, [{ prefix: new Uint8Array(0), depth: 2, limit: 8 }]);
});
