import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAgainstModel } from "./client-model.ts";

/**
 * Number of seeds to test. For a longer run, set `ETCD_TS_CLIENT_SEEDS=200`. Odd seeds use JWTs, even ones simple
 * tokens.
 */
const seedCount = Number(process.env["ETCD_TS_CLIENT_SEEDS"] ?? 4);

for (let seed = 1; seed <= seedCount; seed++) {
  test(`watches, leases and locks keep their guarantees under faults, seed ${seed}`, async () => {
    const { events, leases, locks } = await checkAgainstModel(seed);
    assert.ok(events > 100 && leases > 5 && locks > 5, `too little was checked: ${[events, leases, locks]}`);
  });
}
