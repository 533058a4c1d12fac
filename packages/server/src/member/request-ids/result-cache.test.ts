import assert from "node:assert/strict";
import { test } from "node:test";
import { RangeRequest } from "@etcd-ts/proto";
import { revisionHeader } from "../../state/mvcc/index.ts";
import { ResultCache } from "./result-cache.ts";

const header = revisionHeader(9);
const stoppedClock = { nowMs: () => 0 };
const succeeded = (response: object) => ({ error: undefined, response });
const failed = { error: new Error("refused"), response: undefined };

/** Returns a transaction that ended at revision 9, and has a nested range at `revision` that is still to be read. */
function txnOf(bytes: Uint8Array, revision = 0) {
  const range = { request: RangeRequest.create({ key: bytes, rangeEnd: bytes, limit: 3, revision }) };
  const nested = { succeeded: false, parts: [range] };
  return { header, responses: [], deferred: { succeeded: true, parts: [bytes, nested] } };
}

/** Returns a response of each shape that has these bytes, and its size in the cache if they are ten. */
function responsesOf(bytes: Uint8Array) {
  return [
    [{ header }, 200],
    [{ header, prevKv: undefined }, 200],
    [{ header, prevKv: bytes }, 330],
    [{ header, deleted: 2, prevKvs: [bytes, bytes] }, 460],
    [{ header, succeeded: true, responses: [bytes] }, 330],
    [txnOf(bytes, 5), 790],
  ] as const;
}

test("a cached result shares no memory with the response, and each caller may replace its header", () => {
  const bytes = new Uint8Array(10).fill(1);
  const expected = responsesOf(bytes.slice()).map(([response]) => succeeded(response));
  const cache = new ResultCache({ compactRevision: 0 }, 100_000, stoppedClock);

  for (const [index, [response]] of responsesOf(bytes).entries()) cache.add(index, succeeded(response));
  bytes.fill(0);

  for (const [index, outcome] of expected.entries()) {
    Object.assign(cache.get(index)!.response as object, { header: undefined });
    assert.deepEqual(cache.get(index), outcome);
  }
});

test("a result is cached only if it takes at most an eighth of the cache", () => {
  for (const [response, sizeBytes] of responsesOf(new Uint8Array(10))) {
    const cachedIn = (bytesMax: number) => {
      const cache = new ResultCache({ compactRevision: 0 }, bytesMax, stoppedClock);
      cache.add(1, succeeded(response));
      return cache.get(1);
    };

    assert.deepEqual([cachedIn(8 * sizeBytes), cachedIn(8 * sizeBytes - 1)], [succeeded(response), undefined]);
  }
});

test("a full cache evicts as few of the oldest results as it must, and an error takes 1,000 bytes", () => {
  const cache = new ResultCache({ compactRevision: 0 }, 2_000, stoppedClock);
  const indexes = [1, 2, 3, 4, 5, 6, 7, 8, 9];
  const kept = () => indexes.filter((index) => cache.get(index) !== undefined);

  for (const index of indexes.slice(0, 5)) cache.add(index, succeeded({ header }));
  cache.add(6, failed);
  assert.deepEqual([kept(), cache.get(6)], [[1, 2, 3, 4, 5, 6], failed]);

  cache.add(7, succeeded({ header }));
  assert.deepEqual(kept(), [2, 3, 4, 5, 6, 7]);

  cache.add(8, failed);
  assert.deepEqual(kept(), [7, 8]);
});

test("an unread range is bound to its transaction's revision, and the result is lost once that is compacted", () => {
  for (const [requested, bound] of [
    [0, 9],
    [-1, 9],
    [5, 5],
  ] as const) {
    const store = { compactRevision: bound as number };
    const cache = new ResultCache(store, 100_000, stoppedClock);

    cache.add(1, succeeded(txnOf(Uint8Array.of(1), requested)));
    assert.deepEqual(cache.get(1), succeeded(txnOf(Uint8Array.of(1), bound)));

    store.compactRevision++;
    assert.equal(cache.get(1), undefined);
  }
});

test("a new result evicts those that are more than five minutes old, although the cache has room", () => {
  let minutes = 0;
  const cache = new ResultCache({ compactRevision: 0 }, 100_000, { nowMs: () => minutes * 60_000 });
  const addAt = (minute: number) => {
    minutes = minute;
    cache.add(minute, succeeded({ header }));
    return [0, 1, 5, 6, 60].filter((index) => cache.get(index) !== undefined);
  };

  assert.deepEqual([0, 1, 5, 6, 60].map(addAt), [[0], [0, 1], [0, 1, 5], [1, 5, 6], [60]]);
});
