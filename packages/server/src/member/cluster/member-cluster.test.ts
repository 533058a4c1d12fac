// Tests what a member knows about its peers, and how it ends when it is removed.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerRelease } from "../../ports/index.ts";
import { RecordedLog } from "../../ports/testing/index.ts";
import type { MemberOptions } from "../member-options.ts";
import { BareCluster } from "../testing/index.ts";
import { responseOf } from "../testing/scripted-peers.ts";
import { MemberCluster } from "./member-cluster.ts";

const goEtcd: PeerRelease = { version: "3.5.9", isOurs: false };

async function pair(options: Partial<MemberOptions> = {}) {
  const cluster = new BareCluster(options);
  const log = new RecordedLog();
  cluster.log = log;
  await cluster.found(2);

  const host = cluster.leader!;
  const other = cluster.hosts.find((one) => one !== host)!;
  const operations = host.member!.cluster;
  assert.ok(operations instanceof MemberCluster);
  return { cluster, log, host, other, operations, peerId: other.member!.memberId };
}

test("a leader knows each peer's connection and last index, and the latency of its own WAL", async () => {
  const { cluster, host, other, operations, peerId } = await pair();
  for (let i = 0; i < 10; i++) await cluster.pass(10);
  const { isConnected, release } = operations.connectionOf(peerId);

  assert.deepEqual([isConnected, release?.isOurs], [true, true]);
  assert.deepEqual(
    [operations.heldIndexes().get(peerId), other.member!.cluster.heldIndexes().size],
    [host.member!.appliedIndex, 0],
  );
  assert.deepEqual([operations.fsyncMs(), operations.isWritingLog()], [0, false]);

  await cluster.kill(other);
  assert.equal(operations.connectionOf(peerId).isConnected, false);
});

test("only a known Go etcd of an earlier minor version counts as an etcd before a release", async (t) => {
  const { operations, peerId } = await pair();
  let release: PeerRelease | undefined;
  t.mock.method(operations.network, "releaseOf", (id: bigint) => (id === peerId ? release : undefined));

  const results = [goEtcd, { ...goEtcd, version: "3.6.0" }, { ...goEtcd, isOurs: true }, undefined].map((one) => {
    release = one;
    return operations.hasEtcdBefore("3.6.0");
  });
  assert.deepEqual(results, [true, false, false, false]);
});

test("a bootstrapping member compares revisions only with Go etcd peers, and only once it has caught up", async (t) => {
  const { cluster, host, operations, peerId } = await pair();
  const { membership, requests } = host.member!;
  const request = t.mock.method(operations.network, "request", async () =>
    responseOf(200, '{"header":{"revision":2}}'),
  );
  const forgetServing = () => t.mock.method(membership, "member", () => undefined, { times: 1 });
  forgetServing();
  await cluster.finish(operations.checkBootstrapData());
  assert.equal(request.mock.callCount(), 0);

  t.mock.method(operations.network, "releaseOf", (id: bigint) => (id === peerId ? goEtcd : undefined));
  forgetServing();
  let reads = 0;
  t.mock.method(requests, "linearizableRead", (done: (error?: Error) => void) =>
    done(++reads === 1 ? new Error("no leader") : undefined),
  );
  await assert.rejects(
    cluster.finish(operations.checkBootstrapData()),
    /is at revision 2, .* remove it and add it again/,
  );
  assert.equal(reads, 3);

  await cluster.until(() => membership.members.every(({ clientUrls }) => clientUrls.length > 0));
  await cluster.finish(operations.checkBootstrapData());
});

test("a member whose peers report its removal warns once and ends, with advice unless it rejoins by itself", async () => {
  for (const wantsPromotion of [false, true]) {
    const { cluster, log, other, peerId } = await pair({ wantsPromotion });
    const receiver = cluster.network.receiverOf(peerId)!;
    receiver.onRemoved();
    receiver.onRemoved();
    await cluster.pass(999);
    assert.equal(other.ends.length, 0);

    await cluster.until(() => other.ends.length > 0);
    const fields = {
      "data-dir": `${other.name}.etcd`,
      ...(wantsPromotion ? {} : { advice: "remove the data directory" }),
    };
    assert.deepEqual(other.ends, ["removed"]);
    assert.deepEqual(
      log.take(/permanently removed from the cluster/).map((line) => line[1]),
      [fields],
    );
  }
});

test("a leader sends a snapshot to a peer that cannot apply one of its entries", async (t) => {
  const { cluster, host, operations, peerId } = await pair();
  const sendSnapshot = t.mock.method(operations.network, "sendSnapshot", () => {});
  cluster.network.receiverOf(host.member!.memberId)!.onUnsupported!(peerId);

  await cluster.until(() => sendSnapshot.mock.callCount() === 1);
  assert.equal(sendSnapshot.mock.calls[0]?.arguments[0]?.to, peerId);
});
