import assert from "node:assert/strict";
import { test } from "node:test";
import { PutRequest } from "@etcd-ts/proto";
import { ConfChangeType, type MemoryStorage, MessageType, newMessage, noBytes } from "@etcd-ts/raft";
import type { PeerReceiver } from "../../ports/index.ts";
import { LonelyNetwork, RecordedMetrics } from "../../ports/testing/index.ts";
import { writeApplied } from "../../state/mvcc/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { MemberPeers } from "../cluster/member-peers.ts";
import { SnapshotInbox } from "../snapshot/snapshot-inbox.ts";
import { encodeContent } from "../snapshot/store-content.ts";
import { BareCluster, type BareClusterHost } from "../testing/bare-cluster.ts";
import { BareHost, countOf, text } from "../testing/bare-host.ts";
import { baseOptions } from "../testing/base-options.ts";
import { changeEntry, emptyEntry, raftLogOf } from "../testing/log-entries.ts";
import { hostWithLog, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { openStorage } from "./open-storage.ts";
import { damagedStorePath, rebuildStore, scheduleRebuild } from "./rebuild-store.ts";

let keys = 0;

async function putSome(cluster: BareCluster, count: number): Promise<void> {
  for (let done = 0; done < count; done++) {
    await cluster.until(() => cluster.leader !== undefined);
    const request = PutRequest.encode(PutRequest.create({ key: text(`key ${keys++}`) }));
    const member = cluster.leader!.member!;
    assert.ifError(await cluster.finish(new Promise((resolve) => member.propose("put", request, resolve))));
  }
}

/** Kills a member, empties its store, and schedules a rebuild as `etcdutl rebuild` does. */
async function loseStore(cluster: BareCluster, host: BareClusterHost): Promise<void> {
  await cluster.kill(host);
  Object.assign(host, { store: new MemoryDisk() });
  await cluster.finish(scheduleRebuild(host.disk, `${host.name}.etcd`));
}

const isPending = async (cluster: BareCluster, host: BareClusterHost) =>
  (await cluster.finish(host.disk.stat(damagedStorePath(`${host.name}.etcd`)))) !== undefined;

for (const missed of [0, 30]) {
  test(`a member that missed ${missed} entries rebuilds its store from a peer, and restarts from it`, async () => {
    const cluster = await BareCluster.start(3, { snapshotCount: 10 });
    await putSome(cluster, 25);
    await cluster.pass(2_000);
    const host = cluster.hosts.find((one) => one !== cluster.leader)!;
    await loseStore(cluster, host);
    await putSome(cluster, missed);
    await cluster.run(host);
    assert.equal(await isPending(cluster, host), false);
    await putSome(cluster, 1);
    await cluster.until(() => countOf(host.member!) === 26 + missed);
    cluster.cutPower(host, "none");
    await cluster.run(host);
    await cluster.until(() => countOf(host.member!) === 26 + missed);
  });
}

test("a rebuilt member keeps the entries that it acknowledged, although the sender of its snapshot lacks them", async () => {
  const cluster = await BareCluster.start(3, { snapshotCount: 10 });
  await putSome(cluster, 12);
  await cluster.pass(2_000);
  const leader = cluster.leader!;
  const [host, lagging] = cluster.hosts.filter((one) => one !== leader) as [BareClusterHost, BareClusterHost];
  await cluster.kill(lagging);
  await putSome(cluster, 2);
  await cluster.kill(leader);
  await loseStore(cluster, host);
  await cluster.run(lagging);
  await cluster.run(host);
  await cluster.until(() => countOf(host.member!) === 14 && countOf(lagging.member!) === 14);
});

test("a member whose WAL begins at the first entry rebuilds its store from the WAL, without a peer", async () => {
  const cluster = await BareCluster.start(1);
  await putSome(cluster, 5);
  const [host] = cluster.hosts as [BareClusterHost];
  await loseStore(cluster, host);
  await cluster.run(host);
  await cluster.until(() => countOf(host.member!) === 5);
});

test("the rebuild of a single member whose log begins at a snapshot fails with the advice to restore, and keeps the corrupt store", async () => {
  const cluster = await BareCluster.start(1, { snapshotCount: 10 });
  await putSome(cluster, 25);
  await cluster.pass(2_000);
  const [host] = cluster.hosts as [BareClusterHost];
  await loseStore(cluster, host);
  await assert.rejects(cluster.run(host), /no other member to copy from.*etcdutl snapshot restore/);
  assert.equal(await isPending(cluster, host), true);
});

test("a rebuild that loses power at any disk operation is completed by the next start", async () => {
  const cluster = await BareCluster.start(3, { snapshotCount: 10 });
  await putSome(cluster, 25);
  await cluster.pass(2_000);
  const host = cluster.hosts.find((one) => one !== cluster.leader)!;
  const hasAll = () => host.member !== undefined && !host.disk.isOff && countOf(host.member) === 25;
  let interruptions = 0;
  for (let isInterrupted = true; isInterrupted; interruptions++) {
    assert.ok(interruptions < 200, "the rebuild never completed");
    await loseStore(cluster, host);
    host.disk.cutPowerAt(host.disk.operationCount + interruptions + 1);
    void cluster.run(host).catch(() => {});
    await cluster.until(() => host.disk.isOff || hasAll());
    isInterrupted = host.disk.isOff;
    cluster.cutPower(host, interruptions % 2 === 0 ? "none" : "all");
    await cluster.run(host);
    await cluster.until(hasAll);
    assert.equal(await isPending(cluster, host), false);
  }
  assert.ok(interruptions > 10, `only ${interruptions} operations were interrupted`);
});

test("a member that has rebuilt its store from a peer still learns of peers that do not support an entry", async (t) => {
  const cluster = await BareCluster.start(3, { snapshotCount: 10 });
  await putSome(cluster, 25);
  await cluster.pass(2_000);
  const host = cluster.hosts.find((one) => one !== cluster.leader)!;
  await loseStore(cluster, host);

  const receivers: PeerReceiver[] = [];
  const join = cluster.network.join.bind(cluster.network);
  cluster.network.join = (self) => {
    const network = join(self);
    const start = network.start.bind(network);
    network.start = (receiver) => {
      receivers.push(receiver);
      start(receiver);
    };
    return network;
  };
  await cluster.run(host);

  const reports = t.mock.method(MemberPeers.prototype, "onUnsupported", () => {});
  receivers.at(-1)!.onUnsupported?.(1n);
  assert.equal(reports.mock.callCount(), 1);
});

test("a second request for a rebuild keeps the first corrupt store, and discards the partly rebuilt one", async () => {
  const { disk } = new BareCluster().add("m1");
  for (const version of [1, 2]) {
    disk.place("data/member/store/content", Uint8Array.of(version));
    await scheduleRebuild(disk, "data");

    assert.equal(await disk.stat("data/member/store"), undefined);
    assert.deepEqual(disk.contents(`${damagedStorePath("data")}/content`), Uint8Array.of(1));
  }
});

test("a forced start does not wait for a peer to rebuild its store", async () => {
  const cluster = await BareCluster.start(2, { snapshotCount: 3 });
  await putSome(cluster, 3);
  await cluster.pass(2_000);
  const [host] = cluster.hosts as [BareClusterHost];
  await loseStore(cluster, host);

  host.options = { forceNewCluster: true };
  await assert.rejects(cluster.run(host), /no other member to copy from/);
});

test("a rebuild keeps the vote, the commit index and the later entries, unless the snapshot supersedes them", async () => {
  for (const [index, term, hardState, lastIndex] of [
    [10, 1, { term: 2, vote: 2n, commit: 12 }, 14],
    [11, 2, { term: 2, vote: 2n, commit: 12 }, 14],
    [13, 2, { term: 2, vote: 2n, commit: 13 }, 14],
    [13, 3, { term: 3, vote: 0n, commit: 13 }, 13],
  ] as const) {
    const host = new BareHost();
    const ports = { ...host, metrics: new RecordedMetrics() };
    const opened = await openStorage(ports, baseOptions, async () => ({ memberId: 1n, clusterId: 2n }));
    const raftLog = raftLogOf(Array.from({ length: 4 }, () => ({ ...emptyEntry, term: 2 })));
    raftLog.setHardState({ term: 2, vote: 2n, commit: 12 });
    await scheduleRebuild(host.disk, baseOptions.dataDir);

    const confState = { ...raftLog.initialState().confState, voters: [1n, 2n] };
    const snapshot = { data: noBytes, metadata: { index, term, confState } };
    const message = { ...newMessage(MessageType.snap, 1n), snapshot };
    const content = encodeContent(new MemoryBackend().view());
    const start = (receiver: PeerReceiver) => void receiver.onSnapshot(message, content, { isDatabase: false });
    const rebuilding = rebuildStore({
      ports,
      options: baseOptions,
      storage: { ...opened, raftLog },
      network: Object.assign(new LonelyNetwork(), { start }),
      inbox: new SnapshotInbox({ ...ports, dir: "m1.etcd/member/snap" }),
      backend: host.openBackend(),
    });
    await host.done((done) => void rebuilding.then(() => done(), done));

    assert.deepEqual({ ...raftLog.initialState().hardState }, hardState);
    assert.deepEqual([raftLog.firstIndex(), raftLog.lastIndex()], [index + 1, lastIndex]);
    assert.equal(raftLog.initialState().confState.voters.length, index > 10 ? 2 : 3);
    assert.equal((await host.disk.readdir("m1.etcd/member/snap")).length, index > 10 ? 1 : 0);
  }
});

test("a request for a rebuild is durable, even if the directory has no store", async () => {
  const host = await hostWithLog([]);

  await scheduleRebuild(host.disk, "m1.etcd");

  assert.equal((await host.disk.cutPower({ survival: "none" }).stat(damagedStorePath("m1.etcd")))?.kind, "directory");
});

test("a rebuild waits for a peer only if the store is behind the log, and the log names another member", async () => {
  const change = changeEntry({ type: ConfChangeType.addNode, nodeId: 2n, context: noBytes });
  const alone = /WAL begins after entry 10, and there is no other member .* kept in m1.etcd\/member\/store.corrupt$/;
  const waits = /asked a peer/;

  for (const [entries, learners, expected] of [
    [[], [], alone],
    [[emptyEntry], [], alone],
    [[emptyEntry, change], [], waits],
    [[], [2n], waits],
  ] as const) {
    const host = await hostWithLog([]);
    const raftLog = raftLogOf(entries, { voters: [1n], learners: [...learners] });

    await assert.rejects((await rebuilding(host, raftLog)).rebuilt, expected);
  }
});

test("a store that reaches the log needs no peer, and the end of its rebuild is durable and logged", async () => {
  const host = await hostWithLog([]);
  const backend = host.openBackend();
  writeApplied(backend, { index: 10, term: 1 });
  await backend.commit();

  const { rebuilt, log } = await rebuilding(host, raftLogOf([]));
  await rebuilt;

  assert.equal(await host.disk.cutPower({ survival: "none" }).stat(damagedStorePath("m1.etcd")), undefined);
  assert.deepEqual(log.take(), [
    ["info: rebuilt the store; replaying the WAL from its applied index", { "applied-index": 10 }],
  ]);
});

/** Schedules and starts a rebuild on this log. It fails as soon as it needs the network. */
async function rebuilding(host: BareHost, raftLog: MemoryStorage) {
  const ports = toolPortsOf(host);
  const storage = { ...(await storageOf(host)), raftLog };
  await scheduleRebuild(host.disk, "m1.etcd");

  const network = Object.assign(new LonelyNetwork(), { start: () => assert.fail("asked a peer") });
  const inbox = new SnapshotInbox({ ...ports, dir: "m1.etcd/member/snap" });
  const rebuilt = rebuildStore({ ports, options: baseOptions, storage, network, inbox, backend: host.openBackend() });
  return { rebuilt, log: ports.log };
}
