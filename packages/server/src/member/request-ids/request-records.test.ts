// Tests what a member remembers of requests with an ID, without a log. request-id-history.test.ts tests whole members.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "@etcd-ts/proto";
import type { AppliedRequest } from "../../state/apply/index.ts";
import { revisionHeader } from "../../state/mvcc/index.ts";
import { encodeRequestId, type WriteWithId } from "./client-request-id.ts";
import { FinalError, RequestIdHistory, requestIdLimits } from "./request-id-history.ts";

const position = { index: 10, revision: 5 };
const leader = { term: 2, commit: 10 };
const header = revisionHeader(6);
const succeeded = (response: object) => ({ error: undefined, response });
const failed = (error: Error) => ({ error, response: undefined });
const applied: AppliedRequest = { id: 1n, outcome: succeeded({ header }), kind: "put" };

function requestOf(id: number, changes: Partial<WriteWithId> = {}) {
  const write = { id: `${id}`.padStart(32, "0"), position, field: "put", message: Uint8Array.of(1) } as const;
  return { name: encodeRequestId({ ...write, ...changes })!, username: "alice" };
}

/** Returns the requests of a member that has started at `position`. */
function fixture(resultBytes = 100_000): RequestIdHistory {
  const store = { appliedIndex: position.index, currentRevision: position.revision, compactRevision: 0 };
  const idHistory = new RequestIdHistory(store, { windowCount: 4, resultBytes, seed: 0, clock: { nowMs: () => 0 } });
  idHistory.startAt(position.index);
  return idHistory;
}

test("the IDs and the results each get half of the memory budget, up to a limit", () => {
  assert.deepEqual(requestIdLimits(1_202), { windowCount: 11, resultBytes: 601 });
  assert.deepEqual(requestIdLimits(Infinity), { windowCount: 262_144, resultBytes: 32 * 2 ** 20 });
});

test("an ID is reserved until it is released or the term ends, and cannot be reserved once it is applied", () => {
  const idHistory = fixture();
  const request = requestOf(1);
  const reserveTwice = (term: number) => [1, 2].map(() => idHistory.reserve(request.name, { ...leader, term }));

  assert.deepEqual(reserveTwice(2), [true, false]);
  assert.equal(idHistory.reserve(requestOf(2).name, leader), true);

  idHistory.release(request.name);
  assert.deepEqual([...reserveTwice(2), ...reserveTwice(3)], [true, false, true, false]);

  idHistory.record(11, request, applied);
  assert.deepEqual(reserveTwice(4), [false, false]);
});

test("an applied ID holds no reservation, so it is free again once the window has evicted it", () => {
  const idHistory = fixture();
  idHistory.reserve(requestOf(1).name, leader);

  for (let id = 1; id <= 5; id++) idHistory.record(10 + id, requestOf(id), applied);

  const reserveAt = (index: number) =>
    idHistory.reserve(requestOf(1, { position: { ...position, index } }).name, { ...leader, commit: 15 });
  assert.deepEqual([reserveAt(10), reserveAt(11)], [false, true]);
});

test("only a request that the store already had extends the coverage to an earlier revision", () => {
  for (const result of [applied, undefined]) {
    const idHistory = fixture();
    const at = (id: number, revision: number) => requestOf(id, { position: { ...position, revision } });

    idHistory.record(11, at(1, 3), result);

    assert.equal(idHistory.reserve(at(2, 2).name, leader), false);
    assert.equal(idHistory.reserve(at(2, 3).name, leader), result === undefined);
  }
});

test("a name that is too short is neither reserved nor recorded", () => {
  const idHistory = fixture();
  const request = requestOf(1);
  const short = request.name.subarray(0, 31);

  idHistory.record(11, { ...request, name: short }, applied);

  assert.deepEqual([idHistory.has(request.name), idHistory.reserve(short, leader)], [false, false]);
});

test("a further attempt gets the first result, or its revision if the cache lacks it and it is no plain put", () => {
  const refusal = etcdError("leaseNotFound");
  const lost = failed(etcdError("requestResultLost", { detail: "applied at revision 6" }));
  const withPrevious = succeeded({ header, prevKv: Uint8Array.of(1) });
  const deleted = succeeded({ header, prevKvs: [] });
  const held = succeeded({ header, succeeded: true, responses: [] });

  for (const [field, outcome, cached, uncached] of [
    ["put", succeeded({ header }), succeeded({ header }), succeeded({ header })],
    ["put", withPrevious, withPrevious, lost],
    ["deleteRange", deleted, deleted, lost],
    ["txn", held, held, lost],
    ["put", failed(refusal), failed(new FinalError(refusal)), failed(etcdError("requestResultLost"))],
  ] as const) {
    const outcomes = [fixture(), fixture(0)].map((idHistory) => {
      assert.equal(idHistory.outcomeOf(requestOf(1)), undefined);
      idHistory.record(11, requestOf(1), { id: 1n, outcome, kind: field });
      return idHistory.outcomeOf(requestOf(1));
    });

    assert.deepEqual(outcomes, [cached, uncached]);
  }

  const { name, message, cause } = new FinalError(refusal);
  assert.deepEqual([name, message, cause], ["FinalError", refusal.message, refusal]);
});

test("an ID that another user, type of request or message reuses does not get the first result", () => {
  const idHistory = fixture();
  idHistory.record(11, requestOf(1), applied);

  for (const attempt of [
    { ...requestOf(1), username: "bob" },
    { ...requestOf(1), username: "" },
    requestOf(1, { field: "txn" }),
    requestOf(1, { message: Uint8Array.of(2) }),
  ]) {
    assert.deepEqual(idHistory.outcomeOf(attempt), failed(etcdError("requestIdReused")));
  }
});

test("a position beyond the commit index is not reserved", () => {
  const reserveAt = (commit: number) => fixture().reserve(requestOf(1).name, { ...leader, commit });

  assert.deepEqual([reserveAt(9), reserveAt(10)], [false, true]);
});
