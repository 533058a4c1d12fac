import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { DiskOperation } from "../../ports/testing/index.ts";
import { liveHistory } from "./testing/crash-history.ts";

const seeds = 600;
const cuts = 6;
/** Seed of the first random history of WAL operations. `npm run suite -- properties` overrides it. */
const start = fc.readConfigureGlobal()?.seed ?? 1;

test(`in ${seeds * cuts} simulated power cuts, the WAL loses no acknowledged write and returns no partial record`, async () => {
  for (let seed = start; seed < start + seeds; seed++) await liveHistory({ seed, cuts: cuts });
});

/**
 * Returns how many of 40 random crash scenarios fail when every third disk operation of this kind reports success
 * without doing anything.
 */
async function violations(kind: DiskOperation["kind"]): Promise<number> {
  let count = 0;
  for (let seed = 0; seed < 40; seed++) {
    let operations = 0;
    const fault = (operation: DiskOperation) =>
      operation.kind === kind && ++operations % 3 === 0 ? ("skip" as const) : undefined;
    await liveHistory({ seed, cuts: cuts, fault }).catch(() => count++);
  }
  return count;
}

for (const kind of ["datasync", "syncdir"] as const) {
  test(`the power cut test detects a disk that skips every third ${kind}`, async () => {
    assert.ok((await violations(kind)) > 5);
  });
}
