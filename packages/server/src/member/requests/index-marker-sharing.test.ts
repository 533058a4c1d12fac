/** Tests that members with v2 trees imported from etcd 3.6 or later assign the same indexes to later writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Request } from "@etcd-ts/proto";
import { indexMarkerPath, recordClusterVersion, recordIndexMarker, type V2Store } from "../../state/v2/index.ts";
import { MemoryBackend, MemoryDisk } from "../../storage/backend/testing/index.ts";
import { writeDatabase } from "../../storage/bolt/index.ts";
import { BareCluster, type BareClusterHost } from "../testing/bare-cluster.ts";
import { createIndexMarkerSharing } from "./index-marker-sharing.ts";

const post = Request.create({ method: "POST", path: "/1/queue", val: "item" });

function write(cluster: BareCluster, { member }: BareClusterHost): Promise<unknown> {
  return cluster.finish(new Promise((resolve) => member!.proposeV2(post, resolve)));
}

async function queuesOf(cluster: BareCluster): Promise<unknown[]> {
  await cluster.pass(1_000);
  return cluster.hosts.map(({ member }) => [member!.v2.index, member!.v2.peek("/1/queue")?.nodes]);
}

/** Stops the member, replaces its backend with a database file in Go etcd's format, and restarts the member. */
async function takeOver(cluster: BareCluster, host: BareClusterHost): Promise<void> {
  await cluster.finish(host.member!.stop());
  await cluster.kill(host);
  const content = {
    view: new MemoryBackend({ disk: host.store }).view(),
    storageVersion: "3.7.0",
    extensionPrefixes: [],
  };
  const measure = writeDatabase(content);
  let measured = measure.next();
  while (measured.done !== true) measured = measure.next();
  const bytes = new Uint8Array(measured.value.sizeBytes);
  for (const _ of writeDatabase(content, { layout: measured.value, write: (piece, at) => bytes.set(piece, at) }));
  const file = await host.disk.open(`${host.name}.etcd/member/snap/db`, "create");
  await cluster.finish(new Promise((resolve) => file.write([bytes], 0, resolve)));
  await file.close();
  Object.assign(host, { store: new MemoryDisk() });
  await cluster.finish(cluster.run(host, "existing"));
}

test("after one member imports etcd's database, v2 writes get the same index on all members, also after a restart", async () => {
  const cluster = await BareCluster.start(3);
  const [imported, writer] = cluster.hosts.filter((host) => host !== cluster.leader) as [
    BareClusterHost,
    BareClusterHost,
  ];
  await takeOver(cluster, imported);
  // Simulates the tree that etcd generated for its last snapshot.
  for (let i = 0; i < 3; i++) imported.member!.v2.apply(recordClusterVersion("3.7.0"));
  await cluster.until(() => writer.member!.v2.peek(indexMarkerPath) !== undefined);
  const before = Math.max(...cluster.hosts.map(({ member }) => member!.v2.index));
  await write(cluster, writer);
  const first = writer.member!.v2.index;
  assert.ok(first > before, "the index does not go back");
  await write(cluster, imported);
  assert.equal(imported.member!.v2.index, first + 1, "only the first write renumbers");
  await cluster.finish(imported.member!.stop());
  await cluster.kill(imported);
  await cluster.finish(cluster.run(imported, "existing"));
  const [one, ...others] = await queuesOf(cluster);
  assert.deepEqual(others, [one, one]);
});

test("in a cluster that imported no v2 tree, a v2 write increases the v2 index by exactly one", async () => {
  const cluster = await BareCluster.start(3);
  await cluster.pass(1_000);
  const before = cluster.leader!.member!.v2.index;
  await write(cluster, cluster.leader!);
  assert.equal(cluster.leader!.member!.v2.index, before + 1);
});

test("only a local index marker is shared, with one proposal at a time", () => {
  const marker = { value: "local" };
  const proposed: (() => void)[] = [];
  const share = createIndexMarkerSharing({ peek: () => marker } as unknown as V2Store, (request, done) => {
    assert.deepEqual(request, recordIndexMarker("shared"));
    proposed.push(done);
  });
  const countAfter = (value: string) => {
    marker.value = value;
    share();
    share();
    proposed.at(-1)?.();
    return proposed.length;
  };

  assert.deepEqual(["local", "local", "shared"].map(countAfter), [1, 2, 2]);
});
