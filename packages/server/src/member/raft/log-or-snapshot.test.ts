import assert from "node:assert/strict";
import { test } from "node:test";
import { estimateQuotaRoom, type FollowerGap, snapshotReason } from "./log-or-snapshot.ts";

const usual: FollowerGap = {
  index: 100,
  term: 2,
  missedBytes: 10e6,
  isUnderWay: false,
  compactIndex: undefined,
  storeBytes: 100e6,
  quotaRoomBytes: 2e9,
};
const manyPuts = { missedBytes: 40e6, missedCount: 200_000 };

for (const [who, gap, expected] of [
  ["a member that has missed little", {}, "entries"],
  ["a member that has missed little of an empty store", { storeBytes: 0 }, "entries"],
  ["a member that has missed twice the store", { missedBytes: 200e6 }, "entries"],
  ["a member that has missed more than that", { missedBytes: 220e6 }, "a snapshot"],
  ["a member that has missed 200,000 puts of a small store", { ...manyPuts, storeBytes: 40e6 }, "a snapshot"],
  ["a member that has missed 200,000 puts of a large store", { ...manyPuts, storeBytes: 500e6 }, "entries"],
  ["a member whose quota has room for twice the entries", { quotaRoomBytes: 20e6 }, "entries"],
  ["a member whose quota has less room", { quotaRoomBytes: 19e6 }, "a snapshot"],
  ["a member of a full cluster that merely lags", { quotaRoomBytes: 0, missedBytes: 0 }, "entries"],
  ["a member without a log", { index: 0, term: undefined }, "a snapshot"],
  ["a member that has only bootstrapped", { index: 3, term: 1 }, "a snapshot"],
  ["a member behind the configured entries", { compactIndex: 101 }, "a snapshot"],
  ["a member within the configured entries", { compactIndex: 100, missedBytes: 1e9 }, "entries"],
  ["a member that is catching up", { isUnderWay: true, compactIndex: 101, missedBytes: 1e9 }, "entries"],
] satisfies [string, Partial<FollowerGap>, string][]) {
  test(`${who} gets ${expected}`, () => {
    assert.equal(snapshotReason({ ...usual, ...gap }) === undefined ? "entries" : "a snapshot", expected);
  });
}

test("free pages and compression leave room in the quota of etcd-ts, but not in that of Go etcd", () => {
  const bolt = { currentBytes: 10, historyBytes: 5, holeBytesMax: 5 };
  const space = { quotaBytes: 100, usedBytes: 30, fileBytes: 40, bolt };
  assert.equal(estimateQuotaRoom(space, { isGo: false }), 70);
  assert.equal(estimateQuotaRoom(space, { isGo: true }), 60);
  assert.equal(estimateQuotaRoom({ ...space, bolt: { ...bolt, holeBytesMax: 105 } }, { isGo: false }), 70);
  assert.equal(estimateQuotaRoom({ ...space, bolt: { ...bolt, holeBytesMax: 105 } }, { isGo: true }), 0);
  assert.equal(estimateQuotaRoom({ ...space, quotaBytes: undefined }, { isGo: true }), Number.POSITIVE_INFINITY);
});
