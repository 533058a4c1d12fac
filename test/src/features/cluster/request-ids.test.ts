/** Tests request IDs with real processes: the client, etcdctl and the JSON gateway, and a cluster with a Go member. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { after, before, test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import {
  bin,
  type ClusterMember,
  CountedWriters,
  ProcessCluster,
  runProgram,
  skipWithout,
} from "../../harness/index.ts";

let cluster: ProcessCluster;
before(async () => {
  cluster = await ProcessCluster.start(3);
});
after(() => cluster.stop());

/** Returns a client with all endpoints, which starts at `first`. */
function clientAt(first: ClusterMember, { members }: ProcessCluster): EtcdClient {
  const endpoints = [first, ...members.filter((member) => member !== first)].map(({ clientUrl }) => clientUrl);
  return new EtcdClient({ endpoints, retryTimeoutMs: 60_000, ports: { random: () => 0 } });
}

/** Returns a function that sends a JSON put to any member, always under the same request ID. */
async function putWithId({ clientUrl }: ClusterMember, request: object) {
  const response = await fetch(`${clientUrl}/v3/requests/position`, { method: "POST" });
  const { position } = (await response.json()) as { position: string };
  const headers = { "Grpc-Metadata-Etcd-Request-Id": randomUUID(), "Grpc-Metadata-Etcd-Request-Position": position };

  return async (member: ClusterMember) => {
    const answer = await fetch(`${member.clientUrl}/v3/kv/put`, {
      method: "POST",
      headers,
      body: JSON.stringify(request),
    });
    const body = (await answer.json()) as { header?: { revision: string }; message?: string };
    return {
      result: body.header?.revision ?? body.message,
      outcome: answer.headers.get("grpc-metadata-etcd-request-outcome"),
    };
  };
}

for (const [role, signal] of [
  ["leader", "SIGKILL"],
  ["leader", "SIGSTOP"],
  ["follower", "SIGSTOP"],
] as const) {
  test(`no write fails or is applied twice when the client's own member, a ${role}, gets ${signal}`, async (t) => {
    const leader = await cluster.leader();
    const victim = role === "leader" ? leader : cluster.members.find((member) => member !== leader)!;
    using client = clientAt(victim, cluster);
    const writers = new CountedWriters(Array.from({ length: 8 }, () => (key: string) => client.put(key, "")));
    t.after(() => writers.stop());

    await writers.expectProgress();
    const ended = victim.process!.kill(signal);
    await writers.expectProgress();

    // A frozen member now reads its copies of the writes.
    if (signal === "SIGSTOP") void victim.process!.kill("SIGCONT");
    else await ended.then(() => cluster.run(victim));
    await cluster.agreeOnKeys();

    const { errors, appliedTwice, lost } = await writers.count(victim.client);
    assert.deepEqual({ errors, appliedTwice, lost }, { errors: [], appliedTwice: 0, lost: 0 });
  });
}

test("a JSON write with a request ID gets the same response, or the same final error, from every member", async () => {
  const first = cluster.members[0]!;
  const put = await putWithId(first, { key: btoa("json") });
  const failing = await putWithId(first, { key: btoa("json"), lease: 5 });
  const response = await put(first);

  for (const member of cluster.members) {
    assert.deepEqual(await put(member), response);
    assert.deepEqual(await failing(member), { result: "etcdserver: requested lease not found", outcome: "final" });
  }
  const { kvs } = await first.client.call("KV.Range", { key: Buffer.from("json") });
  assert.equal(Number(kvs[0].version), 1);
});

test("etcdctl sends a put again if its connection is lost before the response, and the put is applied once", async (t) => {
  const { ports, client } = await cluster.leader();
  let putCount = 0;
  const relay = createServer((near) => {
    const far = connect(ports[0], "127.0.0.1");
    for (const socket of [near, far]) socket.on("error", () => {}).on("close", () => near.destroy() && far.destroy());
    near.pipe(far);
    near.on("data", (chunk) => {
      if (chunk.includes("the value")) putCount++;
    });

    // Lose the response to the first put, which is recognized by the previous value in it.
    far.on("data", (chunk) => (putCount === 1 && chunk.includes("old value") ? near.destroy() : near.write(chunk)));
  }).listen(0, "127.0.0.1");
  t.after(() => relay.close());
  await once(relay, "listening");
  await client.call("KV.Put", { key: Buffer.from("ctl"), value: Buffer.from("old value") });

  const flags = [`--endpoints=127.0.0.1:${(relay.address() as AddressInfo).port}`, "--command-timeout=15s"];
  const { stdout, stderr } = await runProgram(bin("etcdctl"), [...flags, "put", "ctl", "the value", "--prev-kv"]);
  assert.equal(stdout, "OK\nctl\nold value\n", stderr);
  assert.equal(putCount, 2);
});

test("Go etcd applies the entries of named writes, and the client writes without IDs once it is a member", {
  skip: skipWithout("etcd"),
}, async (t) => {
  const mixed = await ProcessCluster.plan(3);
  t.after(() => mixed.stop());
  const [first, second, go] = mixed.members as [ClusterMember, ClusterMember, ClusterMember];
  await Promise.all([first, second].map((member) => mixed.run(member, "new", { flags: ["--compat=3.4"] })));

  const put = await putWithId(first, { key: btoa("a") });
  assert.deepEqual(await put(first), await put(second));
  await mixed.run(go, "new", { binary: "etcd" });
  await mixed.agreeOnKeys();

  await mixed.lead(go);
  assert.equal((await put(first)).result, "2");
  for (const member of mixed.members) {
    using client = clientAt(member, mixed);
    await assert.rejects(client.call(services.Requests.Position, {}), /support request IDs|unknown service/);
    await client.put("a", member.name);
  }
  const { kvs } = await go.client.call("KV.Range", { key: Buffer.from("a") });
  assert.equal(Number(kvs[0].version), 4);
});
