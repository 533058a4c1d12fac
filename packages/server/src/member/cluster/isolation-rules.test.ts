// Tests the conditions under which a member serves without a quorum. isolation.test.ts tests whole members.
import assert from "node:assert/strict";
import { test } from "node:test";
import { InternalRaftRequest } from "@etcd-ts/proto";
import { type Entry, noBytes } from "@etcd-ts/raft";
import { RecordedLog } from "../../ports/testing/index.ts";
import { changeEntry, emptyEntry, raftLogOf, v2Entry, v3Entry } from "../testing/log-entries.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { Isolation, type IsolationParts } from "./isolation.ts";

function fixture(entries: readonly Entry[], parts: Partial<IsolationParts> = {}) {
  const log = new RecordedLog();
  const membership = { member: memberOf, clusterVersion: "3.7.0" };
  const raftLog = raftLogOf(entries);
  return {
    log,
    isolation: new Isolation({ memberId: 1n, membership, raftLog, log, appliedIndex: () => 10, ...parts }),
  };
}

test("only an unapplied entry that changes users or roles counts as an auth change", () => {
  const changesAuth = (entry: Entry) => fixture([emptyEntry, entry]).isolation.hasAuthChange();
  const harmless = [
    "put",
    "authenticate",
    "authStatus",
    "authUserGet",
    "authUserList",
    "authRoleGet",
    "authRoleList",
  ] as const;

  for (const field of harmless) assert.equal(changesAuth(v3Entry(field)), false, field);
  assert.equal(changesAuth(changeEntry({ type: 1, nodeId: 2n, context: noBytes })), false);
  assert.deepEqual([v2Entry("QGET", "/2/users"), v2Entry("PUT", "/1/a")].map(changesAuth), [false, false]);
  assert.deepEqual([v3Entry("authEnable"), v2Entry("PUT", "/2/users/a")].map(changesAuth), [true, true]);

  const afterApplying = (index: number) => fixture([v3Entry("authEnable")], { appliedIndex: () => index }).isolation;
  assert.deepEqual([afterApplying(11).hasAuthChange(), afterApplying(5).hasAuthChange()], [false, true]);
});

test("a member is not isolated before it has served, without a cluster version, or with an unapplied auth change", () => {
  for (const membership of [
    { member: () => undefined, clusterVersion: "3.7.0" },
    { member: () => memberOf(1n, { clientUrls: [] }), clusterVersion: "3.7.0" },
    { member: memberOf, clusterVersion: undefined },
  ]) {
    assert.equal(fixture([], { membership }).isolation.begin(), false);
  }

  const { isolation, log } = fixture([v3Entry("authEnable")]);
  assert.deepEqual([isolation.begin(), isolation.isActive], [false, false]);
  assert.match(log.takeTexts().join(), /ends with an auth change .* run etcdutl recover/);
});

test("isolation is logged, and its end is reported once to the listeners that remain", () => {
  const { isolation, log } = fixture([emptyEntry, emptyEntry]);
  const called: string[] = [];
  isolation.onEnd(() => called.push("kept"));
  isolation.onEnd(() => called.push("cancelled"))();

  assert.deepEqual([isolation.begin(), isolation.isActive], [true, true]);
  assert.deepEqual(log.take(/serving only serializable reads/)[0]?.[1], {
    "applied-index": 10,
    "unapplied-entries": 2,
  });

  isolation.end();
  isolation.end();
  assert.deepEqual([isolation.isActive, called], [false, ["kept"]]);
});

test("a store that is ahead of the log, or a request without a known type, is no auth change", () => {
  const unknown = { ...emptyEntry, data: InternalRaftRequest.encode(InternalRaftRequest.create({ id: 1n })) };

  assert.equal(fixture([], { appliedIndex: () => 12 }).isolation.hasAuthChange(), false);
  assert.equal(fixture([unknown]).isolation.hasAuthChange(), false);
});
