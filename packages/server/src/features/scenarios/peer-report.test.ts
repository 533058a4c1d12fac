import assert from "node:assert/strict";
import { test } from "node:test";
import { reportpb } from "@etcd-ts/proto";
import { FakeCluster } from "../testing/index.ts";

test("a member serves several report sections in one request, without a log entry", async () => {
  const cluster = await FakeCluster.start(1);
  const { member, url } = cluster.hosts[0]!;
  await cluster.finish(member!.published());
  const { appliedIndex } = member!;
  const get = async (path: string) => {
    const { status, body } = await cluster.finish(
      cluster.network.client.ask(url, { method: "GET", path, body: new Uint8Array(0) }),
    );
    assert.equal(status, 200);
    return body;
  };

  const { sections } = reportpb.PeerReport.decode(await get("/raft/report/space,health,witness,doctor"));
  assert.deepEqual(sections.map(({ name }) => name).sort(), ["doctor", "health", "space", "witness"]);

  assert.equal(member!.appliedIndex, appliedIndex);
});
