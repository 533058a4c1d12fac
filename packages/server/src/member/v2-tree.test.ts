import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { silentLogger } from "../ports/index.ts";
import { RecordedMetrics } from "../ports/testing/index.ts";
import { nanosOf, type V2Result } from "../state/v2/index.ts";
import { SnapshotFiles } from "../storage/wal/index.ts";
import type { Member } from "./member.ts";
import { BareCluster } from "./testing/bare-cluster.ts";
import { BareHost } from "./testing/bare-host.ts";

const electionMs = 1_000;

interface Write {
  readonly path: string;
  readonly val?: string;
  readonly expiration?: bigint;
  readonly method?: string;
}

function write(host: BareHost, member: Member, { path, ...rest }: Write): Promise<V2Result | undefined> {
  const request = Request.create({ method: "PUT", ...rest, path: `/1${path}` });
  return host.done((done) => member.proposeV2(request, done));
}

function read({ v2 }: Member, path: string): V2Result {
  return v2.read({ path: `/1${path}`, recursive: true, sorted: true, nowMs: 0 });
}

/**
 * Returns the keys and the event history from a member's v2 snapshot, without the statistics, which differ between
 * members.
 */
function stateOf({ v2 }: Member): unknown {
  const { Stats: _, ...state } = JSON.parse(new TextDecoder().decode(v2.encodeSnapshot())) as Record<string, unknown>;
  return state;
}

test("v2 nodes, indexes and history are unchanged after a kill and after a graceful restart", async () => {
  const host = new BareHost();
  const member = await host.start();
  for (let at = 0; at < 5; at++) await write(host, member, { path: `/a/${at}`, val: "early" });
  for (let turn = 0; turn < 100; turn++) await host.pass(10);
  await write(host, member, { path: "/a/1", method: "DELETE" });
  await write(host, member, { path: "/q", val: "in order", method: "POST" });
  await write(host, member, { path: "/a/2", val: "late" });
  const before = stateOf(member);
  host.disk = host.disk.killProcess();
  const again = await host.start();
  assert.deepEqual(stateOf(again), before);
  await again.stop();
  const stopped = await host.start();
  assert.deepEqual(stateOf(stopped), before);
});

test("a power cut at any disk operation loses no acknowledged v2 write", async () => {
  let cuts = 0;
  for (let operation = 1; ; operation++) {
    const host = new BareHost();
    const member = await host.start();
    host.disk.cutPowerAt(operation);
    let acknowledged = 0;
    const all = (async () => {
      for (let at = 1; at <= 8; at++) {
        await write(host, member, { path: "/counter", val: String(at) });
        acknowledged = at;
        if (at % 3 === 0) for (let turn = 0; turn < 60; turn++) await host.pass(10);
      }
      return "done";
    })().catch(() => "refused");
    if ((await Promise.race([all, host.disk.whenOff.then(() => "off")])) === "done") break;
    cuts++;
    host.disk = host.disk.cutPower();
    const again = await host.start();
    const found = Number(read(again, "/counter").event?.node.value ?? 0);
    assert.ok(found >= acknowledged && found <= acknowledged + 1, `cut ${operation}: ${found} of ${acknowledged}`);
    await write(host, again, { path: "/after", val: "x" });
    await again.stop();
  }
  assert.ok(cuts >= 4, `${cuts} cuts`);
});

test("after a restart, a v2 key expires no earlier than its TTL, and at most an election timeout later", async () => {
  const host = new BareHost();
  const member = await host.start();
  const endMs = host.clock.wallMs() + 4_000;
  await write(host, member, { path: "/lock", val: "held", expiration: nanosOf(endMs) });
  for (let turn = 0; turn < 100; turn++) await host.pass(10);
  await member.stop();
  host.clock.advance(1_000);
  const again = await host.start();
  while (host.clock.wallMs() < endMs - 20) {
    await host.pass(10);
    assert.equal(read(again, "/lock").event?.node.value, "held");
  }
  await host.until(() => read(again, "/lock").failure !== undefined);
  assert.ok(host.clock.wallMs() - endMs <= electionMs, `${host.clock.wallMs() - endMs} ms late`);
});

test("a member proposes no SYNC requests if no v2 key has a TTL", async () => {
  const host = new BareHost();
  const member = await host.start();
  await write(host, member, { path: "/plain", val: "x" });
  const { commit } = member.raftStatus();
  for (let turn = 0; turn < 300; turn++) await host.pass(10);
  assert.equal(member.raftStatus().commit, commit);
});

interface TreeInFile {
  readonly snapshotIndex: number;
  readonly treeIndex: number;
  readonly nodes: string;
}

async function newestFile(host: Pick<BareHost, "disk" | "clock" | "log">, dir: string): Promise<TreeInFile> {
  const files = new SnapshotFiles({ ...host, metrics: new RecordedMetrics() }, { dir });
  const snapshot = await files.loadNewest();
  assert.ok(snapshot !== undefined);
  const tree = JSON.parse(new TextDecoder().decode(await files.readData(snapshot))) as Record<string, unknown>;
  const { Root: root, CurrentIndex: treeIndex } = tree;
  return { snapshotIndex: snapshot.metadata.index, treeIndex: treeIndex as number, nodes: JSON.stringify(root) };
}

test("a Raft snapshot file holds the v2 tree as of the snapshot's index, in the JSON format that etcd's tools read", async () => {
  const host = new BareHost();
  const member = await host.start({ snapshotCount: 5, snapshotCatchupEntries: 1 });
  const raftAhead = member.appliedIndex - member.v2.index;
  for (let at = 0; at < 23; at++) await write(host, member, { path: `/a/${at}`, val: "x" });
  await member.stop();
  const { snapshotIndex, treeIndex, nodes } = await newestFile(host, "m1.etcd/member/snap");
  assert.ok(snapshotIndex >= 20, `snapshot at ${snapshotIndex}`);
  assert.equal(snapshotIndex - treeIndex, raftAhead);
  assert.match(nodes, /"\/1\/a\/15"/);
});

test("a member that installed a peer's snapshot also has the v2 tree in its snapshot file", async () => {
  const cluster = await BareCluster.start(3, { snapshotCount: 10, snapshotCatchupEntries: 2 });
  await cluster.until(() => cluster.leader !== undefined);
  const behind = cluster.hosts.find((one) => one !== cluster.leader)!;
  await cluster.kill(behind);
  const { member } = cluster.leader!;
  for (let at = 0; at < 25; at++) {
    const request = Request.create({ method: "PUT", path: `/1/b/${at}`, val: "x" });
    await cluster.finish(new Promise<void>((resolve) => member!.proposeV2(request, () => resolve())));
  }
  await cluster.run(behind);
  await cluster.until(() => behind.member?.v2.index === member!.v2.index);
  for (let round = 0; round < 20; round++) await cluster.pass(10);
  const found = await newestFile(
    { ...cluster, log: silentLogger, disk: behind.disk },
    `${behind.name}.etcd/member/snap`,
  );
  assert.match(found.nodes, /"\/1\/b\/9"/);
});

test("a v2 request with an unknown method is rejected, and the next one is served", async () => {
  const host = new BareHost();
  const member = await host.start();
  await assert.rejects(write(host, member, { path: "/a", method: "JUMP" }), /unknown method/);
  await write(host, member, { path: "/a", val: "x" });
  assert.equal(read(member, "/a").event?.node.value, "x");
});

test("as in etcd 2.3, the last member can be removed, and after a restart it logs that it has been permanently removed", async () => {
  const host = new BareHost();
  const member = await host.start({ strictReconfigCheck: false, allowsNoVoter: true });
  const removed = member.cluster.changes.remove(member.memberId);
  await host.done((done) => void removed.then((outcome) => done(outcome instanceof Error ? outcome : undefined)));
  assert.deepEqual(member.membership.members, []);
  host.disk = host.disk.killProcess();
  const warnings: string[] = [];
  host.log = { ...host.log, warn: (message) => void warnings.push(message) };
  await host.start();
  assert.deepEqual(warnings, ["the member has been permanently removed from the cluster"]);
});
