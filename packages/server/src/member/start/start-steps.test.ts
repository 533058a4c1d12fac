// Tests what a start passes to the parts that it opens, and what it closes when it fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseGrantRequest, PutRequest, WatchResponse } from "@etcd-ts/proto";
import { noBytes } from "@etcd-ts/raft";
import { LonelyNetwork, RecordedLog } from "../../ports/testing/index.ts";
import { Lessor } from "../../state/lease/index.ts";
import { computeMemberId } from "../../state/membership/index.ts";
import { MvccStore } from "../../state/mvcc/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { createMember } from "../create-member.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareHost, baseOptions, put, text } from "../testing/index.ts";
import { emptyEntry } from "../testing/log-entries.ts";
import { memberOf } from "../testing/scripted-peers.ts";
import { hostWithLog, openFileCount, toolPortsOf } from "../testing/stored-files.ts";
import { openState } from "./member-state.ts";
import { closeDirectory, openDirectory, startRaftMember } from "./start-member.ts";

const portsOf = (host: BareHost) => ({
  ...toolPortsOf(host),
  peerClient: host.peerClient,
  openNetwork: () => new LonelyNetwork(),
});

test("a member starts on a directory that its caller has opened, with the caller's plan and store", async () => {
  const host = new BareHost();
  const members = [memberOf(7n)];
  const plan = { identity: { memberId: 7n, clusterId: 8n }, bootstrapMembers: members, members };
  const ports = { ...portsOf(host), openBackend: () => assert.fail("opened again") };
  const directory = { ...(await openDirectory(ports, baseOptions, async () => plan)), backend: new MemoryBackend() };

  const member = await startRaftMember(ports, baseOptions, {
    create: createMember,
    directory,
    onFatal: assert.fail,
    onRemoved() {},
  });

  await host.until(() => member.serving);
  assert.deepEqual([member.memberId, member.clusterId, member.state.backend === directory.backend], [7n, 8n, true]);
});

test("closing a directory closes its store, if that is open, and all its files", async (t) => {
  const host = await hostWithLog([emptyEntry]);
  const backend = new MemoryBackend();
  const close = t.mock.method(backend, "close");

  await closeDirectory(await openDirectory(portsOf(host), baseOptions));
  await closeDirectory({ ...(await openDirectory(portsOf(host), baseOptions)), backend });

  assert.deepEqual([close.mock.callCount(), openFileCount(host.disk)], [1, 0]);
});

test("a start is refused, and closes the directory, if a restore began while it waited for the lock", async (t) => {
  const host = await hostWithLog([emptyEntry]);
  const lockDirectory = host.disk.lockDirectory.bind(host.disk);
  t.mock.method(host.disk, "lockDirectory", (path: string) => {
    host.disk.place("m1.etcd/RESTORE_INCOMPLETE", noBytes);
    return lockDirectory(path);
  });

  await assert.rejects(host.begin(), /has not finished/);

  assert.equal(openFileCount(host.disk), 0);
});

test("a start that fails after it has opened the store closes the network, the store and every file", async (t) => {
  const host = new BareHost();
  await (await host.start()).stop();
  host.disk = (await hostWithLog([emptyEntry])).disk;
  const closes = [LonelyNetwork, MemoryBackend].map(({ prototype }) => t.mock.method(prototype, "close"));

  await assert.rejects(host.begin(), { name: "ShortWalError" });

  assert.deepEqual([...closes.map(({ mock }) => mock.callCount()), openFileCount(host.disk)], [1, 1, 0]);
});

test("an interrupted first start does not resume as the same member of another cluster", async () => {
  const host = new BareHost();
  await closeDirectory(await openDirectory(portsOf(host), baseOptions));
  const id = computeMemberId(baseOptions.advertisePeerUrls, { token: "etcd-cluster" }).toString(16);

  await assert.rejects(
    host.begin({ initialCluster: `${baseOptions.initialCluster},m2=http://m2:2380` }),
    new RegExp(`identify this member as ${id} of [0-9a-f]+, but its data directory was made for member ${id} of `),
  );
});

test("a restart warns only about a discovery service, and a first start about none", async () => {
  const host = new BareHost();
  const log = new RecordedLog();
  host.log = log;
  const joining = { kind: "join", token: "t", join: async () => baseOptions.initialCluster } as const;
  const ignored = "warn: discovery token is ignored since cluster already initialized; valid logs are found";

  for (const [discovery, expected] of [
    [joining, []],
    [{ kind: "look-up", lookUp: async () => "" }, []],
    [joining, [[ignored, { "data-dir": "m1.etcd" }]]],
  ] as const) {
    host.discovery = discovery;
    await (await host.start()).stop();

    assert.deepEqual(log.take(/^warn/), expected);
  }
});

test("a forced start keeps the whole log, and begins a generation whose loss is unknown by default", async () => {
  for (const recovery of [undefined, { id: 6n, loss: "accepted" } as const]) {
    const host = new BareHost();
    const options: Partial<MemberOptions> = {
      initialCluster: `${baseOptions.initialCluster},m2=http://m2:2380,m3=http://m3:2380`,
    };
    await (await host.begin(options)).stop();
    const { storage } = await openDirectory(portsOf(host), baseOptions);
    const entries = [{ ...emptyEntry, index: 4 }];
    const { hardState } = storage.raftLog.initialState();
    await host.done((done) => storage.wal.append({ hardState, entries, mustSync: true }, done));
    await closeDirectory({ storage });

    const member = await host.start({ forceNewCluster: true, terms: { recovery } });

    const [generation] = member.membership.generations;
    assert.deepEqual([generation?.index, generation?.loss], [4, recovery?.loss ?? "unknown"]);
    assert.equal(member.appliedIndex, generation!.index + 4, "a generation, two removals and the leader's entry");
  }
});

test("a watch gets the member's identity, term and leader, and progress at the configured interval", async () => {
  const host = new BareHost();
  const member = await host.start({ watchProgressNotifyIntervalMs: 500 });
  await put(host, member, "a");
  const headers: unknown[] = [];
  const stream = member.watchHub.openStream({
    send: (message) => headers.push({ ...WatchResponse.decode(message).header }) > 0,
  });

  const flags = { progressNotify: true, prevKv: false, fragment: false };
  stream.create({ key: text("a"), rangeEnd: noBytes, startRevision: 0, watchId: 0, filters: [], ...flags });
  await host.pass(600);

  assert.deepEqual(headers, Array(2).fill(member.header(2)));
});

test("the store and the lessor get the member's settings, and the store also those of the caller", (t) => {
  const openStore = t.mock.method(MvccStore, "open");
  const openLessor = t.mock.method(Lessor, "open");
  const options = { ...baseOptions, applySliceKeys: 3, leaseCheckpointMs: 4, electionMs: 4_000 };
  const source = { backend: new MemoryBackend(), identity: { memberId: 1n, clusterId: 2n }, term: () => 0 };

  openState(toolPortsOf(new BareHost()), options, { ...source, storeOptions: { defersCompaction: true } });

  assert.deepEqual(openStore.mock.calls[0]?.arguments[1], {
    compactionPauseMs: 10,
    compactionBatchMax: 1000,
    sliceKeys: 3,
    defersCompaction: true,
  });
  assert.deepEqual(openLessor.mock.calls[0]?.arguments[0]?.options, { minTtl: 6, checkpointIntervalMs: 4 });
});

test("the peer network gets the member's identity, version and URLs", async (t) => {
  const openNetwork = t.mock.fn(() => new LonelyNetwork());
  const start = { create: createMember, onFatal: assert.fail, onRemoved() {} };

  const { memberId, clusterId } = await startRaftMember(
    { ...portsOf(new BareHost()), openNetwork },
    baseOptions,
    start,
  );

  const { version, advertisePeerUrls } = baseOptions;
  assert.deepEqual(openNetwork.mock.calls[0]?.arguments, [{ memberId, clusterId, version, advertisePeerUrls }]);
});

test("a forced start removes the witness that the store records", async () => {
  const host = new BareHost();
  const first = await host.start();
  await host.done((done) => void first.cluster.witness!.set({ id: 9n, url: "file:///witness" }).then(done));
  assert.equal(first.membership.witness?.id, 9n);
  await first.stop();

  assert.equal((await host.start({ forceNewCluster: true })).membership.witness, undefined);
});

test("the keys of a lease are attached to it again after a restart", async () => {
  const host = new BareHost();
  const first = await host.start();
  await host.done((done) => first.propose("leaseGrant", LeaseGrantRequest.encode({ id: 7n, ttl: 60 }), done));
  await host.done((done) =>
    first.propose("put", PutRequest.encode(PutRequest.create({ key: text("a"), lease: 7n })), done),
  );
  await first.stop();

  const { lessor } = await host.start();

  assert.deepEqual(lessor.timeToLive(7n, { keys: true })?.keys, [text("a")]);
});
