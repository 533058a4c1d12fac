import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { EtcdClient, endAll, runProgram, skipWithout } from "../../harness/index.ts";
import { freshDirectory, startMember } from "./start-member.ts";

after(endAll);

/**
 * One `name type` line for each metric family that etcd 3.4.23 exports, except those of the Go runtime and the gRPC
 * proxy.
 */
const recorded = readFileSync(
  new URL("../../../src/programs/process/testdata/metrics-3.4.23.txt", import.meta.url),
  "utf8",
)
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"));

/** Patterns for the recorded metrics that the test's single member does not export, each with the reason. */
const absent: readonly (readonly [pattern: RegExp, why: string])[] = [
  [/^etcd_debugging_disk_backend_commit_/, "bbolt's own steps; the store is LMDB"],
  [/^etcd_debugging_auth_revision/, "needs auth"],
  [/^etcd_network_/, "appear with the first peer"],
  [/^promhttp_/, "Go's metrics page"],
];

async function scrape(endpoint: string): Promise<string> {
  const { stdout } = await runProgram("curl", ["-sS", `http://${endpoint}/metrics`]);
  return stdout;
}

function familiesOf(text: string): Set<string> {
  return new Set([...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => `${name} ${type}`));
}

test("with --compat 3.4, every recorded metric of etcd 3.4.23 is exported with its type, except those listed in `absent`", {
  skip: skipWithout("curl"),
}, async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t), ["--compat", "3.4"]);
  const client = new EtcdClient(endpoint);
  await client.call("KV.Put", { key: Buffer.from("a"), value: Buffer.from("v") }).finally(() => client.close());
  const families = familiesOf(await scrape(endpoint));
  const missing = recorded.filter((family) => !families.has(family) && !absent.some(([name]) => name.test(family)));
  assert.deepEqual(missing, []);
  await etcd.stop();
});

test("requests are counted by the client's API version; --metrics extensive adds request latencies", {
  skip: skipWithout("curl", "etcdctl"),
}, async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t), ["--metrics", "extensive"]);
  const put = await runProgram("etcdctl", ["--endpoints", endpoint, "put", "a", "b"]);
  assert.equal(put.stdout, "OK\n", put.stderr);
  const text = await scrape(endpoint);
  assert.match(text, /^etcd_server_client_requests_total\{client_api_version="3\.4",type="unary"\} 1$/m);
  assert.match(text, /^grpc_server_handling_seconds_count\{grpc_method="Put",[^}]*grpc_type="unary"\} 1$/m);
  await etcd.stop();
});

test("--listen-metrics-urls serves /metrics and /health, but not /version", {
  skip: skipWithout("curl"),
}, async (t) => {
  const path = `${freshDirectory(t)}/metrics.sock`;
  const { etcd } = await startMember(freshDirectory(t), ["--listen-metrics-urls", `unix://${path}`]);
  for (const version of ["--http1.1", "--http2-prior-knowledge"]) {
    const ask = (page: string) =>
      runProgram("curl", ["-sS", version, "--unix-socket", path, `http://localhost${page}`]);
    assert.match((await ask("/metrics")).stdout, /^etcd_server_has_leader 1$/m);
    assert.equal((await ask("/health")).stdout, '{"health":"true","reason":""}');
    assert.match((await ask("/version")).stdout, /404/);
  }
  await etcd.stop();
});
