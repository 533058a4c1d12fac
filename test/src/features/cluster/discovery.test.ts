import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { EtcdClient, freePorts, ServerProcess } from "../../harness/index.ts";

const binary = new URL("../../../../bin/etcd", import.meta.url).pathname;
const startTimeoutMs = 60_000;
let service: ServerProcess;
let client: EtcdClient;
const running: ServerProcess[] = [];

before(async () => {
  service = await ServerProcess.start({ binary });
  client = new EtcdClient(service.endpoint);
});
after(async () => {
  client.close();
  await Promise.all([service, ...running].map((server) => server.stop()));
});

/** Starts an initial member that is given only the discovery settings. */
async function spawn(name: string, flags: readonly string[]): Promise<ServerProcess> {
  const bootstrapMember = await ServerProcess.spawn({
    binary,
    bootstrapsAlone: false,
    flags: ["--name", name, ...flags],
  });
  running.push(bootstrapMember);
  return bootstrapMember;
}

/** Checks that three initial members form one cluster, and that a fourth is rejected. */
async function meet(flags: readonly string[]): Promise<void> {
  const bootstrapMembers = [];
  for (const name of ["m1", "m2", "m3"]) bootstrapMembers.push(await spawn(name, flags));
  await Promise.all(bootstrapMembers.map((bootstrapMember) => bootstrapMember.waitUntilHealthy(startTimeoutMs)));
  const member = new EtcdClient(bootstrapMembers[0]!.endpoint);
  const { members } = await member.call("Cluster.MemberList", {});
  member.close();
  assert.deepEqual(members.map(({ name }: { name: string }) => name).sort(), ["m1", "m2", "m3"]);
  const late = await spawn("m4", flags);
  assert.equal((await late.exited).code, 1);
  assert.match(late.output, /failed to join discovery cluster \(discovery: cluster is full\)/);
}

test("the initial members of a cluster discover each other by using an etcd-ts server as the v3 discovery service", async () => {
  const [port = 0] = await freePorts(1);
  const flags = ["--discovery-token", "t1", "--discovery-endpoints", `127.0.0.1:${port},http://${service.endpoint}`];
  const lost = await spawn("m0", flags);
  assert.equal((await lost.exited).code, 1, "without a size nobody waits");
  assert.match(lost.output, /failed to join discovery cluster \(discovery: size key not found\)/);
  const size = { key: Buffer.from("/_etcd/registry/t1/_config/size"), value: Buffer.from("3") };
  await client.call("KV.Put", size);
  await meet(flags);
});

test("the initial members of a cluster discover each other by using an etcd-ts server as the v2 discovery service", async () => {
  const url = `http://${service.endpoint}/v2/keys/meeting/1`;
  const body = new URLSearchParams({ value: "3" });
  assert.equal((await fetch(`${url}/_config/size`, { method: "PUT", body })).status, 201);
  await meet(["--discovery", url]);
});
