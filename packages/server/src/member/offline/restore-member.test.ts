/** Tests that members restored from the same snapshot form one cluster, with the snapshot's data and new IDs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyValue } from "@etcd-ts/proto";
import { type BackendPair, buckets, silentLogger } from "../../ports/index.ts";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { Membership } from "../../state/membership/index.ts";
import { encodeRevisionKey } from "../../state/mvcc/index.ts";
import { recordsOfRequests } from "../../state/v2/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { readConfState } from "../requests/conf-state-record.ts";
import type { Identity } from "../start/stored-log.ts";
import { BareCluster } from "../testing/bare-cluster.ts";
import { BareHost, countOf, put, text } from "../testing/index.ts";
import { openFileCount, storageOf, toolPortsOf } from "../testing/stored-files.ts";
import { type RestoreOptions, restoreMember } from "./restore-member.ts";

const options: RestoreOptions = {
  name: "m1",
  dataDir: "m1.etcd",
  walDir: undefined,
  initialCluster: "m1=http://localhost:2380",
  initialClusterToken: "restored",
  advertisePeerUrls: ["http://localhost:2380"],
  revisionBump: 0,
};

async function* snapshot(revisions: readonly number[]): AsyncGenerator<BackendPair> {
  for (const main of revisions) {
    const kv = KeyValue.create({
      key: text("k"),
      value: text(`v${main}`),
      createRevision: 2,
      modRevision: main,
      version: 1,
    });
    yield {
      bucket: buckets.key,
      key: encodeRevisionKey({ main, sub: 0, tombstone: false }),
      value: KeyValue.encode(kv),
    };
  }
}

function restore(
  host: BareHost,
  changes: Partial<RestoreOptions> = {},
  content: AsyncIterable<BackendPair> = snapshot([2, 5]),
): Promise<Identity | undefined> {
  const openBackend = () => new MemoryBackend({ disk: host.store });
  const { clock, disk } = host;
  const ports = { clock, disk, openBackend, log: silentLogger, metrics: new RecordedMetrics() };
  const restoring = restoreMember(ports, { ...options, ...changes }, content);
  return host.done((done) => void restoring.then((identity) => done(undefined, identity), done));
}

test("a restored member serves the snapshot's keys with their history, and starts at the snapshot's last revision", async () => {
  const host = new BareHost();
  const identity = await restore(host);
  const member = await host.start();
  assert.deepEqual({ memberId: member.memberId, clusterId: member.clusterId }, identity);
  await host.until(() => member.membership.members.length === 1);
  assert.equal(member.store.currentRevision, 5);
  assert.deepEqual(KeyValue.decode(member.store.get(text("k"), 3)!).value, text("v2"));
  await member.stop();
});

test("a member that joins a restored cluster receives the restored data, not only later writes", async () => {
  const cluster = new BareCluster();
  const bootstrapMembers = ["m1", "m2", "m3"].map((name) => cluster.add(name));
  const initialCluster = bootstrapMembers.map(({ name, url }) => `${name}=${url}`).join(",");
  for (const { name, url, disk, store } of bootstrapMembers) {
    const openBackend = () => new MemoryBackend({ disk: store });
    const ports = { clock: cluster.clock, disk, openBackend, log: silentLogger, metrics: new RecordedMetrics() };
    const bootstrap = { ...options, name, dataDir: `${name}.etcd`, initialCluster, advertisePeerUrls: [url] };
    await cluster.finish(restoreMember(ports, bootstrap, snapshot([2, 5])));
  }
  await Promise.all(bootstrapMembers.map((host) => cluster.run(host)));
  await cluster.until(() => cluster.leader !== undefined);
  await cluster.pass(6_000);
  const host = cluster.add("m4");
  await cluster.until(() => cluster.leader !== undefined);
  const added = await cluster.finish(
    cluster.leader!.member!.cluster.changes.add({ peerUrls: [host.url], isLearner: false }),
  );
  assert.ok(!(added instanceof Error), String(added));
  const member = await cluster.run(host, "existing");
  await cluster.finish(member.published());
  assert.deepEqual(KeyValue.decode(member.store.get(text("k"), 3)!).value, text("v2"));
  assert.equal(member.membership.members.length, 4);
});

test("members that are restored with and without a file's v2 data get different cluster IDs", async () => {
  async function* withV2(): AsyncGenerator<BackendPair> {
    yield* recordsOfRequests([]).pairs();
  }
  const pair = { initialCluster: `${options.initialCluster},m2=http://localhost:2381` };

  const identity = await restore(new BareHost(), pair, withV2());
  assert.deepEqual(await restore(new BareHost(), pair, withV2()), identity);
  assert.notEqual((await restore(new BareHost(), pair))?.clusterId, identity?.clusterId);
  assert.deepEqual(await restore(new BareHost(), {}, withV2()), await restore(new BareHost()));
});

test("the revisions that --bump-revision skips count as compacted, as with Go etcd's etcdutl", async () => {
  const host = new BareHost();
  await restore(host, { revisionBump: 1000 });
  const member = await host.start();
  assert.deepEqual([member.store.currentRevision, member.store.compactRevision], [1005, 1005]);
  assert.equal(countOf(member), 1);
  const last = encodeRevisionKey({ main: 1005, sub: 0, tombstone: false });
  assert.deepEqual(host.store.bucket(buckets.key).get(last), new Uint8Array(0));
  await member.stop();
});

for (const [what, changes, complaint] of [
  ["a name that is not in the initial cluster", { name: "m2" }, /couldn't find local name "m2"/],
  ["peer URLs that are not in the initial cluster", { advertisePeerUrls: ["http://localhost:1"] }, /missing from/],
  ["an invalid peer URL", { initialCluster: "m1=nonsense" }, /URL scheme must be/],
  ["a bump beyond 2^53", { revisionBump: 1e16 }, /--bump-revision is too large/],
  ["a bump that leaves no headroom", { revisionBump: 2 ** 53 - 100 }, /--bump-revision is too large/],
  ["a bump that passes the limit with the snapshot's revision", { revisionBump: 9e15 - 4 }, /is too large/],
  ["a snapshot that fails its check", { verify: () => Promise.reject(new Error("sha256")) }, /sha256/],
] as const) {
  test(`restoreMember() refuses ${what} and leaves no data directory`, async () => {
    const host = new BareHost();
    await assert.rejects(restore(host, changes), complaint);
    assert.equal(await host.disk.stat("m1.etcd"), undefined);
  });
}

test("restoreMember() refuses a data directory that is not empty", async () => {
  const host = new BareHost();
  await restore(host);
  await assert.rejects(restore(host), /data-dir "m1.etcd" not empty/);
});

for (const [where, isThere] of [
  ["that was not there", false],
  ["that was empty", true],
] as const) {
  test(`restoreMember() leaves a data directory ${where} unchanged if the snapshot is corrupt`, async () => {
    const host = new BareHost();
    if (isThere) await host.disk.mkdir("m1.etcd");
    const before = await host.disk.stat("m1.etcd");
    async function* damaged() {
      yield* snapshot([2]);
      throw new Error("a page is damaged");
    }
    await assert.rejects(restore(host, {}, damaged()), /a page is damaged/);
    assert.deepEqual(await host.disk.stat("m1.etcd"), before);
    await restore(host);
  });
}

test("revisions lose no precision after the largest allowed --bump-revision", async () => {
  const host = new BareHost();
  await restore(host, { revisionBump: 9e15 - 5 });
  const member = await host.start();
  await put(host, member, "later");
  assert.equal(KeyValue.decode(member.store.get(text("later"), 9e15 + 1)!).modRevision, 9e15 + 1);
});

test("--bump-revision is added to the compacted revision if bumping the last record's revision would not exceed it", async () => {
  const host = new BareHost();
  async function* compacted() {
    yield* snapshot([2]);
    const value = encodeRevisionKey({ main: 500, sub: 0, tombstone: false });
    for (const name of ["finishedCompactRev", "scheduledCompactRev"]) {
      yield { bucket: buckets.meta, key: text(name), value };
    }
  }
  await restore(host, { revisionBump: 100 }, compacted());
  assert.equal((await host.start()).store.currentRevision, 600);
});

test("while the snapshot is being verified, neither a member nor a second restore can lock the directory", async () => {
  const host = new BareHost();
  const verify = async () => {
    await assert.rejects(host.begin(), /has not finished/);
    await assert.rejects(restore(host), /another restore is writing/);
  };
  await restore(host, { verify });
  assert.equal(countOf(await host.start()), 1);
});

test("a restore may reuse a directory whose member folder was deleted, unless that member still runs", async () => {
  const host = new BareHost();
  host.disk = host.disk.killProcess({ isPosix: true });
  await host.start();
  await host.disk.remove("m1.etcd/member");
  await assert.rejects(restore(host), /is in use by another process/);
  assert.deepEqual(await host.disk.readdir("m1.etcd"), ["LOCK"]);
  host.disk = host.disk.killProcess();
  await restore(host);
});

for (const isRetry of [false, true]) {
  test(`${isRetry ? "a retry" : "a restore"} never empties a WAL directory that it did not write`, async () => {
    const host = new BareHost();
    if (isRetry) host.disk.place("m1.etcd/RESTORE_INCOMPLETE", text("wal-dir /mine\n"));
    const segment = "/other/0000000000000000-0000000000000000.wal";
    host.disk.place(segment, text("log"));
    await assert.rejects(restore(host, { walDir: "/other" }), /wal-dir "\/other" exists/);
    assert.deepEqual(host.disk.contents(segment), text("log"));
  });
}

test("a member refuses to start on a directory that an earlier release left behind after an interrupted restore", async () => {
  const host = new BareHost();
  await host.disk.mkdir("m1.etcd/member/store");
  await assert.rejects(host.begin(), /a restore was interrupted: remove m1.etcd\/member/);
});

test("a restore from a function bumps the revision that the function reports, and closes the store and the WAL", async (t) => {
  const host = new BareHost();
  const close = t.mock.method(MemoryBackend.prototype, "close");

  await restoreMember(toolPortsOf(host), { ...options, revisionBump: 5 }, async () => 40);

  assert.deepEqual([close.mock.callCount(), openFileCount(host.disk)], [1, 0]);
  assert.equal((await host.start()).store.currentRevision, 45);
});

test("a bump that only reaches the compacted revision is added to that, and one beyond it is not", async () => {
  for (const [revisionBump, expected] of [
    [498, 998],
    [499, 501],
  ] as const) {
    const host = new BareHost();
    const compacted = encodeRevisionKey({ main: 500, sub: 0, tombstone: false });

    await restoreMember(toolPortsOf(host), { ...options, revisionBump }, async (backend) => {
      backend.put(buckets.meta, text("finishedCompactRev"), compacted);
      return 2;
    });

    assert.ok(host.store.bucket(buckets.key).get(encodeRevisionKey({ main: expected, sub: 0, tombstone: false })));
  }
});

test("a bump that is too large by itself is refused before the disk is touched, with the limit", async () => {
  const host = new BareHost();

  await assert.rejects(restore(host, { revisionBump: 9e15 + 1 }), /exceed 9000000000000000, because .* smaller bump$/);

  assert.equal(host.disk.trace(), "");
});

test("a failed check of the snapshot is reported instead of the error that its damage causes", async () => {
  const verify = () => Promise.reject(new Error("sha256"));
  const fill = () => Promise.reject(new Error("a page is damaged"));

  await assert.rejects(restoreMember(toolPortsOf(new BareHost()), { ...options, verify }, fill), /sha256/);
});

test("a restored log begins after one entry for each member, which are all voters", async () => {
  const host = new BareHost();
  const initialCluster = `m0=http://m0:2380,${options.initialCluster},m2=http://m2:2380`;

  const identity = await restore(host, { initialCluster });

  const { raftLog } = await storageOf(host);
  const backend = host.openBackend();
  const { members } = new Membership({ backend });
  const { hardState, confState } = raftLog.initialState();
  assert.deepEqual([{ ...hardState }, raftLog.firstIndex()], [{ term: 1, vote: 0n, commit: 3 }, 4]);
  assert.deepEqual([confState.voters, readConfState(backend)?.voters], Array(2).fill(members.map(({ id }) => id)));
  assert.equal(members.find(({ id }) => id === identity?.memberId)?.name, "m1");
});
