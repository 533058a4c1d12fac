import assert from "node:assert/strict";
import { test } from "node:test";
import { doctorpb, reportpb } from "@etcd-ts/proto";
import { FakeCluster } from "../testing/index.ts";

test("a member serves several report sections in one request, and the separate routes of release 1.1, without a log entry", async () => {
  const cluster = await FakeCluster.start(1);
  const { member, url } = cluster.hosts[0]!;
  await cluster.finish(member!.published());
  const { appliedIndex, memberId } = member!;
  const get = async (path: string) => {
    const { status, body } = await cluster.finish(
      cluster.network.client.ask(url, { method: "GET", path, body: new Uint8Array(0) }),
    );
    assert.equal(status, 200);
    return body;
  };

  const { sections } = reportpb.PeerReport.decode(await get("/raft/report/space,health,witness,doctor"));
  assert.deepEqual(sections.map(({ name }) => name).sort(), ["doctor", "health", "space", "witness"]);

  assert.equal(new TextDecoder().decode(await get("/raft/space")), '{"isDefragmenting":false,"hasRoom":true}');
  assert.ok(new TextDecoder().decode(await get("/raft/health")).includes(`"id":"${memberId.toString(16)}"`));
  assert.equal((await get("/raft/witness")).length, 0);
  assert.equal(doctorpb.MemberReport.decode(await get("/raft/doctor")).memberId, memberId);
  assert.equal(member!.appliedIndex, appliedIndex);
});
