import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, eventually, ProcessCluster, runProgram } from "../../harness/index.ts";

test("member leave needs exactly one endpoint and removes that member, unless it is the last one", async (t) => {
  const cluster = await ProcessCluster.start(2);
  t.after(() => cluster.stop());
  const [staying, leaving] = cluster.members.map(({ process }) => process!);
  const leave = (endpoints: string) => runProgram(bin("etcdctl"), ["--endpoints", endpoints, "member", "leave"]);
  assert.match((await leave(cluster.endpoints)).stderr, /needs exactly one endpoint/);
  // The cluster refuses a removal until its members have been connected for a few seconds.
  const isGone = async () => (await leave(leaving!.endpoint)).code === 0 || !leaving!.alive || undefined;
  await eventually("the member leaves", isGone, 90_000);
  assert.equal((await leaving!.exited).code, 0);
  assert.match((await leave(staying!.endpoint)).stderr, /not enough started members/);
  const { members } = await cluster.members[0]!.client.call("Cluster.MemberList", {});
  assert.deepEqual([members.length, members[0].name], [1, "m1"]);
});
