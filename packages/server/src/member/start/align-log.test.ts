import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryType } from "@etcd-ts/raft";
import { type FakeDisk, RecordedLog, RecordedMetrics } from "../../ports/testing/index.ts";
import { writeApplied } from "../../state/mvcc/index.ts";
import type { MemoryDisk } from "../../storage/backend/testing/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import type { MemberOptions, Resumption } from "../member-options.ts";
import { BareHost, countOf, put } from "../testing/bare-host.ts";
import { baseOptions } from "../testing/base-options.ts";
import { emptyEntry } from "../testing/log-entries.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { hostWithLog, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { alignLog } from "./align-log.ts";
import { openState } from "./member-state.ts";
import { openStorage } from "./open-storage.ts";
import { readLog } from "./stored-log.ts";

const walDir = "m1.etcd/member/wal";

function hostWith({ disk, store }: { disk: FakeDisk; store: MemoryDisk }): BareHost {
  return Object.assign(new BareHost(), { disk: disk.cutPower({ survival: "all" }), store: store.copy() });
}

/**
 * Returns the store of a member with three keys and one peer, together with a disk that has an older copy of its WAL.
 * That WAL is from an earlier term, and has only the first key and no peer.
 */
async function storeAheadOfLog(): Promise<{ disk: FakeDisk; store: MemoryDisk }> {
  const host = new BareHost();
  const first = await host.start();
  await put(host, first, "a");
  await first.stop();
  const older = host.disk.cutPower({ survival: "all" });
  host.disk = older.cutPower({ survival: "all" });
  const second = await host.start();
  for (const key of ["b", "c"]) await put(host, second, key);
  const added = second.cluster.changes.add({ peerUrls: ["http://10.0.0.2:2380"], isLearner: false });
  await host.done((done) => void added.then(() => done()));
  await host.done((done) => void second.stop().then(() => done()));
  return { disk: older, store: host.store };
}

test("a log that ends before the store's index is refused with an error that names the WAL directory and advises member remove", async () => {
  const host = hostWith(await storeAheadOfLog());
  const message = /^m1\.etcd\/member\/wal .*which the store holds.*etcdctl member remove/;
  await assert.rejects(host.begin(), { name: "ShortWalError", message });
});

test("--force-new-cluster recovers a store that is ahead of its log, even after a power loss at any disk operation", async () => {
  const found = await storeAheadOfLog();
  for (let operation = 1, isDone = false; !isDone; operation++) {
    const host = hostWith(found);
    host.disk.cutPowerAt(operation);
    isDone = (await Promise.race([host.begin({ forceNewCluster: true }), host.disk.whenOff])) !== undefined;
    const next = hostWith({ disk: host.disk.cutPower(), store: host.store });
    const forced = await next.start({ forceNewCluster: true });
    await put(next, forced, "d");
    await forced.stop();
    const again = await next.start();
    assert.deepEqual([again.membership.members.length, countOf(again)], [1, 4], `operation ${operation}`);
    await again.stop();
  }
});

test("the only remaining member elects itself even if its WAL, written by an earlier release, does not mark its peer's removal as committed", async () => {
  const host = new BareHost();
  const first = await host.start();
  const added = first.cluster.changes.add({ peerUrls: ["http://10.0.0.2:2380"], isLearner: false });
  await host.done((done) => void added.then(() => done()));
  host.disk = host.disk.killProcess();
  const forced = await host.start({ forceNewCluster: true });
  await forced.stop();
  const deps = { ...host, metrics: new RecordedMetrics() };
  const { wal, hardState, entries } = await Wal.open(deps, { dir: walDir });
  const commit = entries.findLast(({ type }) => type !== EntryType.normal)!.index - 1;
  await host.done((done) => wal.append({ hardState: { ...hardState, commit }, entries: [], mustSync: true }, done));
  await wal.close();
  const member = await host.start();
  await put(host, member, "a");
  await member.stop();
});

/**
 * Starts a stopped member on a log that ends before its store, or not. Returns the log's hard state before the member
 * runs.
 */
async function alignedState(changes: { isShort: boolean; isSameTerm?: boolean; options: Partial<MemberOptions> }) {
  const host = new BareHost();
  const first = await host.start();
  await put(host, first, "a");
  const older = host.disk.copy();
  await put(host, first, "b");
  await first.stop();
  if (changes.isSameTerm === false) await (await host.start()).stop();
  if (changes.isShort) host.disk = older;

  const log = new RecordedLog();
  const ports = { ...host, log, metrics: new RecordedMetrics(), extensions: [] };
  const options = { ...baseOptions, ...changes.options };
  const storage = await openStorage(ports, options, () => assert.fail("the WAL exists"));
  const source = { backend: host.openBackend(), identity: storage.identity, term: () => 0 };
  const state = openState({ ...ports, passwords: undefined }, options, source);
  const lastIndex = storage.raftLog.lastIndex();
  await alignLog({ ports, options, storage, state });

  const durable = await readLog({ ...ports, disk: host.disk.cutPower({ survival: "none" }) }, options);
  const { hardState } = durable.raftLog.initialState();
  assert.deepEqual({ ...hardState }, { ...storage.raftLog.initialState().hardState });
  assert.equal(hardState.commit, state.store.appliedIndex);
  assert.deepEqual(
    log.take(/^warn: the WAL ends before the store; continuing/).map(([, fields]) => fields),
    changes.isShort ? [{ "last-index": lastIndex, "applied-index": state.store.appliedIndex }] : [],
  );
  return { termsAdded: hardState.term - first.term, hasVoted: hardState.vote !== 0n };
}

test("a log that continues from the store durably keeps its vote, unless the store is of a later term", async () => {
  for (const options of [{ terms: { isResumed: true } }, { forceNewCluster: true }]) {
    assert.deepEqual(await alignedState({ isShort: true, options }), { termsAdded: 0, hasVoted: true });
    const later = await alignedState({ isShort: true, isSameTerm: false, options });
    assert.deepEqual(later, { termsAdded: 1, hasVoted: false });
  }
});

test("a resumption durably raises the term of the log and clears its vote, but never lowers the term", async () => {
  const resumed = (term: number) => {
    const resumption = { term } as NonNullable<Resumption | undefined>;
    return alignedState({ isShort: false, options: { terms: { resumption } } });
  };

  assert.deepEqual(await resumed(1), { termsAdded: 0, hasVoted: true });
  assert.deepEqual(await resumed(9), { termsAdded: 7, hasVoted: false });
});

/** Returns a member whose log has two entries and whose store has applied up to `index`, with these members. */
async function openedAt(index: number, { commit = 2, members = [memberOf(1n)] } = {}) {
  const host = await hostWithLog([emptyEntry, emptyEntry], { commit });
  const ports = toolPortsOf(host);
  const storage = await storageOf(host);
  const backend = host.openBackend();
  writeApplied(backend, { index, term: 1 });
  const state = openState(ports, baseOptions, { backend, identity: storage.identity, term: () => 0 });
  for (const member of members) state.membership.apply({ type: "add", member });
  return { host, ports, options: { ...baseOptions, terms: { isResumed: true } }, storage, state };
}

test("the commit index is raised to the store's with an fsync, and nothing is written if it is there already", async (t) => {
  for (const commit of [1, 2]) {
    const opened = await openedAt(2, { commit });
    const append = t.mock.method(opened.storage.wal, "append");

    await alignLog(opened);

    assert.deepEqual(
      append.mock.calls.map(({ arguments: [batch] }) => batch),
      commit === 1 ? [{ hardState: { term: 1, vote: 1n, commit: 2 }, entries: [], mustSync: true }] : [],
    );
  }
});

test("a log continues from the store with its voters and learners, but not if the member is none of them", async () => {
  const opened = await openedAt(5, { members: [memberOf(1n), memberOf(2n, { isLearner: true }), memberOf(3n)] });
  await alignLog(opened);
  const { voters, learners } = opened.storage.raftLog.initialState().confState;
  assert.deepEqual([voters, learners, opened.storage.raftLog.firstIndex()], [[1n, 3n], [2n], 6]);

  await assert.rejects(
    alignLog(await openedAt(5, { members: [memberOf(2n)] })),
    /^Error: member 1 does not belong to the cluster in its store$/,
  );
});

test("an empty log beside a store counts as corrupt, not as short", async () => {
  const opened = await openedAt(5);
  const storage = { ...opened.storage, fresh: true };

  await assert.rejects(alignLog({ ...opened, options: baseOptions, storage }), { name: "WalCorruptionError" });
});
