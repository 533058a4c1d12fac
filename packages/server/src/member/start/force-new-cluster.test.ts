import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import {
  type ConfChange,
  ConfChangeType,
  decodeConfChange,
  type Entry,
  EntryType,
  encodeConfChange,
  MemoryStorage,
  noBytes,
} from "@etcd-ts/raft";
import { silentLogger } from "../../ports/index.ts";
import { decodeCommittedChange, membershipAfter } from "../../state/apply/index.ts";
import { encodeMember, type ReadonlyMember } from "../../state/membership/index.ts";
import type { WalBatch } from "../../storage/wal/index.ts";
import { entriesAfter } from "../cluster/judge-removal.ts";
import type { Member } from "../member.ts";
import type { RequestDone } from "../requests/proposer.ts";
import { BareHost, countOf, put, text } from "../testing/bare-host.ts";
import { membershipOf } from "../testing/scripted-peers.ts";
import { type ForcedStart, forceNewCluster } from "./force-new-cluster.ts";

/**
 * Returns a member that lost its quorum by adding a peer that never starts. The puts of `a` and `b` are committed, but
 * the put of `c` cannot commit.
 */
async function strand(host: BareHost): Promise<Member> {
  const member = await host.start();
  await put(host, member, "a");
  await put(host, member, "b");
  const added = member.cluster.changes.add({ peerUrls: ["http://10.0.0.2:2380"], isLearner: false });
  await host.done((done) => void added.then((outcome) => done(outcome instanceof Error ? outcome : undefined)));
  const lone = PutRequest.encode(PutRequest.create({ key: text("c") }));
  let answered = false;
  member.propose("put", lone, ((error) => {
    answered ||= error === undefined;
  }) as RequestDone<"put">);
  for (let turn = 0; turn < 20; turn++) await host.pass(1);
  assert.equal(answered, false, "a write was acknowledged without a quorum");
  return member;
}

function memberIdsOf(member: Member): bigint[] {
  return member.membership.members.map(({ id }) => id);
}

test("--force-new-cluster turns the survivor of two voters into a single-member cluster with the same IDs, data and whole log", async () => {
  const host = new BareHost();
  const { memberId, clusterId } = await strand(host);
  host.disk = host.disk.killProcess();
  const stuck = await host.begin();
  for (let turn = 0; turn < 400; turn++) await host.pass(10);
  assert.equal(stuck.serving, false, "it served without a quorum");
  host.disk = host.disk.killProcess();
  const forced = await host.start({ forceNewCluster: true });
  assert.deepEqual([forced.memberId, forced.clusterId], [memberId, clusterId]);
  assert.deepEqual(memberIdsOf(forced), [memberId]);
  await host.done((done) => forced.linearizableRead(done));
  assert.equal(countOf(forced), 3);
  await put(host, forced, "d");
  await forced.stop();
  const again = await host.start();
  assert.deepEqual([memberIdsOf(again), countOf(again)], [[memberId], 4]);
  assert.equal(again.membership.generations.length, 1);
  await again.stop();
});

test("a power cut at any write of --force-new-cluster loses no acknowledged write, whether or not the next start is forced", async () => {
  const host = new BareHost();
  const { memberId } = await strand(host);
  const base = host.disk.killProcess();
  const store = host.store.copy();
  let cuts = 0;
  for (let operation = 1; ; operation++) {
    const trial = new BareHost();
    trial.disk = base.cutPower({ survival: "all" });
    trial.store = store.copy();
    trial.disk.cutPowerAt(operation);
    const outcome = await Promise.race([trial.begin({ forceNewCluster: true }), trial.disk.whenOff]);
    if (outcome !== undefined) break;
    cuts++;
    trial.disk = trial.disk.cutPower();
    const unforced = await trial.begin();
    await trial.pass(100);
    assert.ok(countOf(unforced) >= 2, `after a cut before operation ${operation}`);
    trial.disk = trial.disk.killProcess();
    const forced = await trial.start({ forceNewCluster: true });
    assert.deepEqual([memberIdsOf(forced), countOf(forced)], [[memberId], 3]);
    await forced.stop();
  }
  assert.ok(cuts >= 2, `${cuts} cuts`);
});

test("--force-new-cluster on a single-member cluster loses no acknowledged write, although the commit index in the WAL lags", async () => {
  const host = new BareHost();
  const first = await host.start();
  for (let i = 0; i < 50; i++) await put(host, first, `key ${i}`);
  host.disk = host.disk.cutPower();
  const forced = await host.start({ forceNewCluster: true });
  assert.equal(countOf(forced), 50);
  await forced.stop();
});

test("on an empty data directory, --force-new-cluster is ignored with a warning", async () => {
  const host = new BareHost();
  const warnings: string[] = [];
  host.log = { ...silentLogger, warn: (message) => void warnings.push(message) };
  const member = await host.start({ forceNewCluster: true });
  assert.deepEqual(warnings, ["--force-new-cluster is ignored: the data directory is empty"]);
  await member.stop();
});

const named = (id: bigint): ReadonlyMember => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://10.0.0.${id}:2380`],
  clientUrls: [],
  isLearner: false,
});

function change(type: ConfChange["type"], nodeId: bigint): Pick<Entry, "type" | "data"> {
  const member = { ...named(nodeId), isLearner: type === ConfChangeType.addLearnerNode };
  const context = type === ConfChangeType.removeNode ? noBytes : encodeMember(member);
  return { type: EntryType.confChange, data: encodeConfChange({ id: 1n, type, nodeId, context }) };
}

const write = { type: EntryType.normal, data: text("x") } as const;

/** Returns member 1's stored log, in term 3, with these entries from index 1 on. */
function found(entries: readonly Pick<Entry, "type" | "data">[], facts: { commit: number; appliedIndex?: number }) {
  const raftLog = new MemoryStorage();
  raftLog.append(entries.map((entry, i) => ({ ...entry, term: 3, index: i + 1 })));
  raftLog.setHardState({ term: 3, vote: 0n, commit: facts.commit });
  const written: WalBatch[] = [];
  const wal = {
    append(batch: WalBatch, done: (error?: Error) => void) {
      written.push(batch);
      done();
    },
  } as unknown as ForcedStart["storage"]["wal"];
  const storage = { identity: { memberId: 1n, clusterId: 9n }, raftLog, wal };
  const { appliedIndex = 0 } = facts;
  const terms = { id: 7n, loss: "unknown" } as const;
  const membership = membershipAfter(membershipOf({}), entriesAfter(raftLog, 0).slice(0, appliedIndex));
  const start: ForcedStart = {
    storage,
    terms,
    membership,
    maxLearners: 1,
    appliedIndex,
    peerUrls: ["http://a:1"],
    log: silentLogger,
  };
  return { start, raftLog, written };
}

/** Asserts that the entry at index `from` starts a new generation, and returns the data of the later entries as hex. */
function changesIn({ raftLog }: { raftLog: MemoryStorage }, from: number): string[] {
  const entries = raftLog.entries(from, raftLog.lastIndex() + 1, Number.POSITIVE_INFINITY);
  assert.ok(typeof entries !== "string");
  assert.equal(decodeCommittedChange(entries[0]!).generation?.index, from - 1);
  return entries.slice(1).map(({ data }) => Buffer.from(data).toString("hex"));
}

const bootstrap = [1n, 2n, 3n].map((id) => change(ConfChangeType.addNode, id));
const removal = (id: bigint) =>
  Buffer.from(encodeConfChange({ id: 0n, type: ConfChangeType.removeNode, nodeId: id, context: noBytes })).toString(
    "hex",
  );

test("forceNewCluster() appends its membership changes after the whole log, in one synced append", async () => {
  const log = found([...bootstrap, write, write, write], { commit: 4 });
  await forceNewCluster(log.start);
  assert.deepEqual(changesIn(log, 7), [removal(2n), removal(3n)]);
  assert.deepEqual(
    log.written.map(({ hardState, entries, mustSync }) => [hardState, entries.map(({ index }) => index), mustSync]),
    [[{ term: 3, vote: 0n, commit: 9 }, [7, 8, 9], true]],
  );
});

test("forceNewCluster() treats entries that the store has applied as committed, whatever the log's commit index", async () => {
  const log = found([...bootstrap, write, write, write], { commit: 3, appliedIndex: 5 });
  await forceNewCluster(log.start);
  assert.deepEqual(decodeCommittedChange(log.written[0]!.entries[0]!).generation?.commit, 5);
});

test("forceNewCluster() promotes a surviving learner before it removes the voters", async () => {
  const entries = [change(ConfChangeType.addNode, 2n), change(ConfChangeType.addLearnerNode, 1n), write];
  const log = found(entries, { commit: 3 });
  await forceNewCluster(log.start);
  const [promotion, ...removals] = changesIn(log, 4);
  assert.match(Buffer.from(promotion!, "hex").toString(), /"isPromote":true/);
  assert.deepEqual(removals, [removal(2n)]);
});

test("forceNewCluster() also removes members that are in the store but not in the Raft configuration (etcd-io/etcd#19557, #20967)", async () => {
  const log = found([change(ConfChangeType.addNode, 1n), write], { commit: 2 });
  await forceNewCluster({ ...log.start, membership: membershipOf({ voters: [1n, 7n] }) });
  assert.deepEqual(changesIn(log, 3), [removal(7n)]);
});

test("if the local member is not in the log, as after a v2 backup, forceNewCluster() adds it, removes the others, then updates it", async () => {
  const entries = [change(ConfChangeType.addNode, 2n), write];
  const log = found(entries, { commit: 2 });
  await forceNewCluster(log.start);
  const changes = log.written[0]!.entries.toSpliced(1, 1).map(({ data }) => decodeConfChange(data)!);
  assert.deepEqual(
    changes.map(({ type, nodeId }) => [type, nodeId]),
    [
      [ConfChangeType.addNode, 1n],
      [ConfChangeType.removeNode, 2n],
      [ConfChangeType.updateNode, 1n],
    ],
  );
  assert.match(new TextDecoder().decode(changes[2]!.context), /"peerURLs":\["http:\/\/a:1"\]/);
});

test("if the log has no voter, as in a v2 backup without a snapshot, forceNewCluster() adds this member before any other change", async () => {
  const log = found([write, write], { commit: 2 });
  await forceNewCluster({ ...log.start, membership: membershipOf({ hasWitness: true }) });

  const [first, second, third] = log.written[0]!.entries.map(decodeCommittedChange);
  assert.deepEqual(first!.raft.changes, [{ type: ConfChangeType.addNode, nodeId: 1n }]);
  assert.equal(second!.generation?.index, 2);
  assert.equal(third!.witness?.change.type, "remove");
});

test("forceNewCluster() refuses a member that was removed, and writes nothing", async () => {
  const log = found([...bootstrap, change(ConfChangeType.removeNode, 1n)], { commit: 4 });
  await assert.rejects(forceNewCluster(log.start), {
    message: "--force-new-cluster: member 1 does not belong to the cluster in its data directory",
  });
  assert.deepEqual([log.written, log.raftLog.lastIndex()], [[], 4]);
});

test("forceNewCluster() discards an uncommitted removal of the surviving member", async () => {
  const log = found([...bootstrap, write, change(ConfChangeType.removeNode, 1n)], { commit: 3 });
  await forceNewCluster(log.start);
  assert.deepEqual(changesIn(log, 5), [removal(2n), removal(3n)]);
});
