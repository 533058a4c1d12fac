import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../ports/index.ts";
import { WalRetention } from "./wal-retention.ts";

/** Returns the index up to which a WAL with entries of 1 MB is released after a snapshot at index 10,000. */
async function releasedFor(needed: readonly (number | undefined)[], { freeMb = 1e6, storeMb = 0 } = {}) {
  let released: number | undefined;
  const release = async (index: number) => {
    released = index;
  };
  await new WalRetention({
    wal: { release, releasableBytes: async (index) => index * 1e6 },
    log: silentLogger,
    snapshotIndex: 0,
    followers: () => needed.map((neededIndex) => ({ neededIndex, report() {} })),
    freeBytes: async () => freeMb * 1e6,
    storeBytes: () => storeMb * 1e6,
  }).release(10_000);
  return released;
}

test("the WAL is kept for the follower that is furthest behind, among those whose entries fit", async () => {
  assert.equal(await releasedFor([undefined, 10_500]), 10_000);
  assert.equal(await releasedFor([9_900, 5_000, 9_000, 9_500]), 9_000);
});

test("a follower may hold back more of a large store's WAL, but only half of the free space", async () => {
  assert.equal(await releasedFor([5_000], { storeMb: 2_500, freeMb: 5_000 }), 5_000);
  assert.equal(await releasedFor([5_000], { storeMb: 2_500, freeMb: 4_999 }), 10_000);
});
