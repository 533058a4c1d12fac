import assert from "node:assert/strict";
import { test } from "node:test";
import { wrapInternalRequest } from "@etcd-ts/proto";
import { type BasicStatus, noBytes, type ProposeResult } from "@etcd-ts/raft";
import { v2Entry, v3Entry } from "../testing/log-entries.ts";
import { DeduplicatingAppender } from "./deduplicating-appender.ts";

/** Returns a put whose name consists of this byte. */
function putWithId(headerId: bigint, byte: number): Uint8Array {
  return wrapInternalRequest({ headerId, field: "put", raw: noBytes, name: new Uint8Array(32).fill(byte) });
}

/** Returns the appender of the leader of term 3, which has not applied an entry yet. */
function fixture() {
  const core = { result: "accepted" as ProposeResult, readyCount: 0 };
  const appended: (readonly Uint8Array[])[] = [];
  const reserved = new Set<number | undefined>();
  const appender = new DeduplicatingAppender({
    node: {
      basicStatus: () => ({ term: 3 }) as BasicStatus,
      proposeBatch: (batch) => {
        appended.push(batch);
        return core.result;
      },
    },
    idHistory: {
      reserve: ([byte]) => !reserved.has(byte) && reserved.add(byte).has(byte),
      release: ([byte]) => assert.ok(reserved.delete(byte), "only a reserved name is released"),
    },
    onReady: () => void core.readyCount++,
  });
  return { appender, core, appended, reserved };
}

test("a leader appends no request with an ID before it has applied an entry of its term, and then asks for it once", () => {
  const { appender, core, appended } = fixture();
  assert.deepEqual([appender.proposeBatch([putWithId(1n, 1)]), appended], ["dropped", []]);

  const readyCounts = [2, 3, 3].map((term) => {
    appender.applied(term);
    return core.readyCount;
  });
  assert.deepEqual(readyCounts, [0, 1, 1]);
});

test("a leader that has refused no request asks for none", () => {
  const { appender, core } = fixture();
  appender.applied(3);
  assert.equal(appender.checkReady(), true);

  appender.applied(3);
  assert.equal(core.readyCount, 0);
});

test("a second request with the same name becomes an entry without effect, and all other entries stay as they are", () => {
  const { appender, appended, reserved } = fixture();
  const unchanged = [putWithId(5n, 1), v3Entry("put").data, v2Entry("PUT", "/1/a").data, Uint8Array.of(0xff)];
  appender.applied(3);

  assert.equal(appender.proposeBatch([...unchanged, putWithId(6n, 1)]), "accepted");
  assert.deepEqual(appended, [[...unchanged, wrapInternalRequest({ headerId: 6n, field: "range", raw: noBytes })]]);
  assert.deepEqual([...reserved], [1]);
});

test("a batch that Raft drops releases the names that it has reserved, and no others", () => {
  const { appender, core, reserved } = fixture();
  appender.applied(3);
  appender.proposeBatch([putWithId(1n, 1)]);

  core.result = "dropped";
  assert.deepEqual([appender.proposeBatch([putWithId(2n, 1), putWithId(3n, 2)]), [...reserved]], ["dropped", [1]]);
});
