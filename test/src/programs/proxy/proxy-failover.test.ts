/** Tests that the proxy hides the failure of its member from a client that knows no request IDs and never retries. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { on } from "node:events";
import { after, before, type TestContext, test } from "node:test";
import { EtcdClient as OwnClient, services } from "@etcd-ts/client";
import { requestMetadata } from "@etcd-ts/proto";
import { type ClusterMember, EtcdClient, type Message, ProcessCluster } from "../../harness/index.ts";
import { openArena } from "../../resilience/chaos/index.ts";
import { memberBehind, startProxy } from "./proxy-process.ts";

/** Less than the 7 s after which a partitioned member itself fails a request. */
const deadlineMs = 6_500;
const arena = openArena("simulated");
let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(3, { place: (name) => arena.place(name) });
});
after(() => cluster.stop());

/** For each fault, a function that causes it and returns its repair. */
const faults: Record<string, (victim: ClusterMember) => () => unknown> = {
  killed(victim) {
    void victim.process!.kill("SIGKILL");
    return () => cluster.run(victim);
  },
  frozen(victim) {
    void victim.process!.kill("SIGSTOP");
    return () => void victim.process!.kill("SIGCONT");
  },
  partitioned(victim) {
    for (const { name } of cluster.members.filter((member) => member !== victim)) {
      arena.cut(victim.name, name);
      arena.cut(name, victim.name);
    }
    return () => arena.heal();
  },
};

async function openProxy(t: TestContext): Promise<{ client: EtcdClient; endpoint: string }> {
  const { endpoint, program } = await startProxy(["--endpoints", cluster.endpoints]);
  const client = new EtcdClient(endpoint);
  t.after(() => client.close());
  t.after(() => program.kill());
  return { client, endpoint };
}

/** Opens a stream that requires a leader, and returns a function that sends a request and one that reads a response. */
function openStream(t: TestContext, client: EtcdClient, method: string) {
  const stream = client.stream(method, { hasleader: "true" });
  const responses = on(stream, "data", { signal: AbortSignal.timeout(60_000) });
  t.after(() => stream.on("error", () => {}).cancel());
  return {
    send: (request: Message) => void stream.write(request),
    next: async (): Promise<Message> => (await responses.next()).value[0],
  };
}

/** Causes a fault at the member that the proxy uses, which is made a follower first. It is repaired after the test. */
async function failMemberBehind(t: TestContext, client: EtcdClient, fault: string): Promise<void> {
  const victim = await memberBehind(client, cluster);
  if ((await cluster.leader()) === victim) await cluster.lead(cluster.members.find((member) => member !== victim)!);

  const repair = faults[fault]!(victim);
  t.after(async () => {
    await repair();
    await victim.process!.waitUntilHealthy(60_000);
  });
  // A simulated partition takes effect when the member has polled for it.
  if (fault !== "partitioned") return;
  while (await victim.client.call("KV.Range", { key: Buffer.from("a") }, 500).catch(() => undefined));
}

for (const fault of Object.keys(faults)) {
  test(`writes succeed once, and a watch continues, when the proxy's member is ${fault}`, async (t) => {
    const { client } = await openProxy(t);
    const key = Buffer.from(fault);
    const watch = openStream(t, client, "Watch.Watch");
    watch.send({ createRequest: { key } });
    await watch.next();
    await client.call("KV.Put", { key });

    await failMemberBehind(t, client, fault);
    await Promise.all([1, 2, 3].map(() => client.call("KV.Txn", { success: [{ requestPut: { key } }] }, deadlineMs)));

    const versions: string[] = [];
    while (versions.length < 4) for (const { kv } of (await watch.next()).events) versions.push(kv.version);
    assert.deepEqual(versions, ["1", "2", "3", "4"]);
    assert.equal((await client.call("KV.Range", { key })).kvs[0].version, "4");
  });
}

test("a linearizable read leaves a partitioned member", async (t) => {
  const { client } = await openProxy(t);
  await failMemberBehind(t, client, "partitioned");
  assert.equal((await client.call("KV.Range", { key: Buffer.from("absent") }, deadlineMs)).count, "0");
});

test("a lease keep-alive leaves a partitioned member", async (t) => {
  const { client } = await openProxy(t);
  const { ID } = await client.call("Lease.LeaseGrant", { TTL: 60 });
  const keepAlive = openStream(t, client, "Lease.LeaseKeepAlive");
  await failMemberBehind(t, client, "partitioned");

  const startedMs = performance.now();
  keepAlive.send({ ID });
  assert.equal((await keepAlive.next()).TTL, "60");
  assert.ok(performance.now() - startedMs < deadlineMs);
});

test("a client's own request ID passes through, so that it can resend a write past the proxy", async (t) => {
  using proxied = new OwnClient({ endpoints: (await openProxy(t)).endpoint });
  using direct = new OwnClient({ endpoints: cluster.members[0]!.endpoint });
  const { position } = await proxied.call(services.Requests.Position, {});
  const named = () => ({ metadata: { [requestMetadata.id]: randomUUID(), [requestMetadata.position]: position } });

  const options = named();
  const put = { key: Buffer.from("named") };
  for (const client of [proxied, proxied, direct]) await client.call(services.KV.Put, put, options);
  assert.equal((await direct.get("named"))?.version, 1);

  await assert.rejects(proxied.call(services.KV.Put, { ...put, lease: 1n }, named()), { isFinal: true });
});
