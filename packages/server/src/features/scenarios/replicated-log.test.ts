/**
 * Tests that Raft and the journal both fulfil the contract of `ReplicatedLog`. Each log runs in a complete member on
 * fakes.
 */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { PutRequest, wrapInternalRequest } from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { equalBytes } from "../../lib/bytes.ts";
import type { LogConsumer, ReplicatedLog } from "../../member/index.ts";
import { countOf, RaftReplica, text } from "../../member/testing/index.ts";
import { JournalLog } from "../journal/index.ts";
import { type ClusterHost, FakeCluster, FakeJournalCluster } from "../testing/index.ts";

/** The log of one member process, and everything that it has delivered. */
interface Tap {
  readonly log: ReplicatedLog;
  readonly entries: Entry[];
  readonly readIndexes: number[];
  readonly snapshotIndexes: number[];
}

const subjects = [
  { name: "Raft", Cluster: FakeCluster, prototype: RaftReplica.prototype as ReplicatedLog },
  { name: "the journal", Cluster: FakeJournalCluster, prototype: JournalLog.prototype as ReplicatedLog },
];
const readContext = text("contract");

function entryFor(key: string): Uint8Array {
  return wrapInternalRequest({
    headerId: 1n,
    field: "put",
    raw: PutRequest.encode(PutRequest.create({ key: text(key) })),
  });
}

function find({ entries }: Tap, key: string): Entry[] {
  return entries.filter(({ data }) => equalBytes(data, entryFor(key)));
}

function tapped(consumer: LogConsumer, tap: Tap): LogConsumer {
  return {
    ...consumer,
    apply: (entries) => {
      tap.entries.push(...entries);
      consumer.apply(entries);
    },
    confirmReads: (states) => {
      for (const { index, context } of states) if (equalBytes(context, readContext)) tap.readIndexes.push(index);
      consumer.confirmReads(states);
    },
    installSnapshot: (snapshot, hardState) => {
      tap.snapshotIndexes.push(snapshot.metadata.index);
      return consumer.installSnapshot(snapshot, hardState);
    },
  };
}

async function start(t: TestContext, { Cluster, prototype }: (typeof subjects)[number]) {
  const cluster = new Cluster({ snapshotCount: 20, snapshotCatchupEntries: 5 });
  const taps = new Map<ClusterHost, Tap>();
  const { attach } = prototype;
  let starting: ClusterHost;
  t.mock.method(prototype, "attach", function (this: ReplicatedLog, consumer: LogConsumer) {
    const tap = { log: this, entries: [], readIndexes: [], snapshotIndexes: [] };
    taps.set(starting, tap);
    attach.call(this, tapped(consumer, tap));
  });
  const run = (host: ClusterHost) => {
    starting = host;
    return cluster.run(host);
  };
  for (const host of ["m1", "m2", "m3"].map((name) => cluster.add(name))) await run(host);
  await cluster.until(() =>
    cluster.hosts.every(({ member }) => member!.membership.member(member!.memberId)?.clientUrls[0] !== undefined),
  );
  const leader = cluster.leader!;
  const [follower, other] = cluster.hosts.filter((host) => host !== leader) as [ClusterHost, ClusterHost];
  const tapOf = (host: ClusterHost) => taps.get(host)!;
  const commit = async (host: ClusterHost, key: string) => {
    assert.equal(tapOf(host).log.propose([entryFor(key)]), "accepted");
    await cluster.until(() => find(tapOf(host), key).length > 0);
    return find(tapOf(host), key)[0]!;
  };
  return { cluster, leader, follower, other, tapOf, run, commit };
}

for (const subject of subjects) {
  describe(`${subject.name} as a replicated log`, () => {
    test("the log delivers each entry once, in the same gapless order on every member, and keeps the entries of a batch adjacent", async (t) => {
      const { cluster, tapOf } = await start(t, subject);
      const taps = cluster.hosts.map(tapOf);
      for (const [at, { log }] of taps.entries()) log.propose([entryFor(`${at}a`), entryFor(`${at}b`)]);
      await cluster.until(() => taps.every((tap) => [0, 1, 2].every((at) => find(tap, `${at}b`).length > 0)));
      for (const tap of taps) {
        assert.ok(tap.entries.every(({ index }, at) => index === at + 1));
        for (const at of [0, 1, 2]) {
          const { index, term } = find(taps[0]!, `${at}a`)[0]!;
          const places = [...find(tap, `${at}a`), ...find(tap, `${at}b`)].map((entry) => [entry.index, entry.term]);
          assert.deepEqual(places, [
            [index, term],
            [index + 1, term],
          ]);
        }
      }
    });

    test("the log returns a read index that covers the entries committed while the member was paused", async (t) => {
      const { cluster, leader, follower, tapOf, commit } = await start(t, subject);
      follower.clock.pause();
      const { index } = await commit(leader, "a");
      const { log, readIndexes } = tapOf(follower);
      log.requestReadIndex(readContext);
      follower.clock.resume();
      await cluster.until(() => readIndexes.length > 0);
      assert.ok(readIndexes[0]! >= index);
    });

    test("the log replaces a dead leader in a later term, and keeps the committed entries", async (t) => {
      const { cluster, leader, follower, other, tapOf, commit } = await start(t, subject);
      const before = await commit(leader, "before");
      await cluster.kill(leader);
      await cluster.until(() => cluster.leader !== undefined);
      assert.equal([follower, other].filter((host) => tapOf(host).log.leader.isSelf).length, 1);
      assert.ok((await commit(follower, "after")).term > before.term);
      assert.equal(find(tapOf(follower), "before")[0]!.index, before.index);
    });

    test("the log delivers a proposal that is tied to the leader's term, but drops it if a later term has begun", async (t) => {
      const { cluster, leader, follower, other, tapOf, commit } = await start(t, subject);
      const { log } = tapOf(leader);
      const { term } = log.leader;
      log.propose([entryFor("in time")], term);
      await cluster.until(() => find(tapOf(follower), "in time").length > 0);
      leader.clock.pause();
      await cluster.until(() => [follower, other].some((host) => tapOf(host).log.leader.isSelf));
      assert.ok(log.leader.isSelf, "the paused leader does not know of the new term");
      assert.equal(log.propose([entryFor("too late")], term), "accepted");
      leader.clock.resume();
      await cluster.until(() => log.leader.term > term && log.leader.id !== 0n);
      await commit(leader, "last");
      for (const host of cluster.hosts) assert.deepEqual(find(tapOf(host), "too late"), []);
    });

    test("a member that needs trimmed entries receives a snapshot, and then the entries after the snapshot", async (t) => {
      const { cluster, leader, follower, tapOf, run, commit } = await start(t, subject);
      await cluster.kill(follower);
      for (let i = 0; i < 70; i++) await commit(leader, `key ${i}`);
      for (let i = 0; i < 100; i++) await cluster.pass(30);
      const member = await run(follower);
      await cluster.until(() => countOf(member) === 70 && member.serving);
      const last = await commit(follower, "last");
      const { entries, snapshotIndexes } = tapOf(follower);
      const later = entries.filter(({ index }) => index > snapshotIndexes.at(-1)! && index <= last.index);
      assert.equal(later.length, last.index - snapshotIndexes.at(-1)!);
    });

    test("a stopped log drops proposals and delivers no entries", async (t) => {
      const { leader, follower, other, tapOf, commit } = await start(t, subject);
      const tap = tapOf(follower);
      tap.log.stop();
      assert.equal(tap.log.propose([entryFor("dropped")]), "dropped");
      await commit(leader, "unseen");
      await commit(other, "last");
      assert.deepEqual([find(tap, "unseen"), find(tapOf(other), "dropped")], [[], []]);
    });
  });
}
