/**
 * Tests bursts of large puts, and which requests a rate limit delays, rejects or exempts, on a server with a small
 * memory limit.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { bin, ServerProcess } from "../../harness/index.ts";

const binary = bin("etcd");
const base64 = (text: string) => Buffer.from(text).toString("base64");
const times = <T>(length: number, run: (at: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, at) => run(at)));
let server: ServerProcess;

async function statusOf(method: string, path: string, body?: string | URLSearchParams): Promise<number> {
  const response = await fetch(`http://${server.endpoint}${path}`, { method, body: body ?? null });
  await response.arrayBuffer();
  return response.status;
}

const json = (path: string, request: object) => statusOf("POST", `/v3/${path}`, JSON.stringify(request));
const putJson = (key: string, value = "x") => json("kv/put", { key: base64(key), value: base64(value) });
const putV2 = (key: string, value = "x") => statusOf("PUT", `/v2/keys/${key}`, new URLSearchParams({ value }));

before(async () => {
  server = await ServerProcess.start({ binary, flags: ["--memory-limit", "256MiB", "--enable-v2"] });
});
after(() => server.stop());

test("bursts of large puts on many connections are served without a refusal", async () => {
  const value = "v".repeat(1_000_000);
  await times(40, async (at) => {
    using client = new EtcdClient({ endpoints: server.endpoint });
    await client.put(`burst/${at}`, value, { timeoutMs: 60_000 });
  });
  assert.deepEqual(new Set(await times(20, () => putJson("burst", value))), new Set([200]));
  assert.doesNotMatch(await (await fetch(`http://${server.endpoint}/metrics`)).text(), /memory_shed_total\S+ [1-9]/);
});

test("JSON gateway and v2 writes that exceed a rate limit are delayed instead of rejected", async () => {
  assert.equal(await json("rate-limit/set", { name: "default", writes: 20 }), 200);
  const startedMs = performance.now();
  const statuses = await times(40, (at) => (at % 2 === 0 ? putJson("slow") : putV2(`slow${at}`)));
  assert.deepEqual(new Set(statuses), new Set([200, 201]));
  assert.ok(performance.now() - startedMs >= 900);
});

test("health checks, deletes and lease revocations are exempt from an exhausted rate limit, on the JSON gateway and on v2", async () => {
  using client = new EtcdClient({ endpoints: server.endpoint });
  const { id } = await client.call(services.Lease.LeaseGrant, { ttl: 600 });
  await Promise.all([putJson("a"), putJson("b"), putV2("gone")]);
  await json("rate-limit/set", { name: "default", read_bytes: 1, write_bytes: 1 });
  await json("kv/range", { key: base64("a") });
  await putJson("c", "x".repeat(1000));
  const limited = [json("kv/range", { key: base64("a") }), statusOf("GET", "/v2/keys/gone"), putJson("c"), putV2("c")];
  assert.deepEqual(await Promise.all(limited), [429, 429, 429, 429]);
  const exempt = [
    json("kv/range", { key: base64("/registry/health") }),
    statusOf("GET", "/health"),
    json("kv/deleterange", { key: base64("a") }),
    json("kv/txn", { success: [{ request_delete_range: { key: base64("b") } }] }),
    json("lease/revoke", { ID: String(id) }),
    statusOf("DELETE", "/v2/keys/gone"),
  ];
  assert.deepEqual(new Set(await Promise.all(exempt)), new Set([200]));
});

test("a put with ignore_value counts the size of the existing value toward the rate limit on written bytes", async () => {
  await json("rate-limit/delete", { name: "default" });
  await putJson("kept", "x".repeat(100_000));
  await json("rate-limit/set", { name: "default", write_bytes: 1000 });
  const rewrite = () => json("kv/put", { key: base64("kept"), ignore_value: true });
  assert.deepEqual([await rewrite(), await rewrite()], [200, 429]);
});
