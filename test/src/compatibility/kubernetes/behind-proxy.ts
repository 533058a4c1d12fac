/**
 * Runs kube-apiserver behind the gRPC proxy, with mutual TLS on both sides. Requests are not retried, and none may
 * fail.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type CheckContext, EtcdClient, ProcessCluster, readTlsFiles, tlsFilesIn } from "../../harness/index.ts";
import { makeCert } from "../../programs/process/index.ts";
import { memberBehind, startProxy } from "../../programs/proxy/index.ts";
import { ApiServer } from "./api-server.ts";
import { ConfigMapLoad } from "./config-map-load.ts";
import { expectNoFailure } from "./failover.ts";
import { prepareMutualTls } from "./mutual-tls.ts";

const configMaps = "/api/v1/namespaces/default/configmaps";
const listedCount = 200;
const listCount = 101;
/** How many times longer the median list may take behind the proxy. */
const slowdownMax = 1.2;
/**
 * kube-apiserver requests watch progress at most once in this period. Lists that follow each other more closely wait
 * for its timer, which hides the latency of etcd and of the proxy.
 */
const progressPeriodMs = 100;

/** Kills, and then freezes, the member that the proxy uses, `count` times each. It leads in every other event. */
export async function failBehindProxy(context: CheckContext, count: number): Promise<string> {
  const { cluster, proxyUrl, proxied } = await startProxiedCluster(context);
  const load = new ConfigMapLoad(await startApiServer(context, [proxyUrl]));
  context.defer(() => load.stop());

  for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
    for (let event = 1; event <= count; event++) {
      const victim = await memberBehind(proxied, cluster);
      await cluster.lead(event % 2 === 0 ? victim : cluster.members.find((member) => member !== victim)!);
      await load.expectProgress(40);

      void victim.process!.kill(signal);
      await load.expectProgress(40);

      if (signal === "SIGKILL") await cluster.run(victim);
      else void victim.process!.kill("SIGCONT");
      context.print(`${signal} ${event} of ${count}, to ${victim.name}: ${load.failed} failed writes`);
    }
  }
  return expectNoFailure(load);
}

/** Compares consistent lists through two kube-apiservers of one cluster, one of them behind the proxy. */
export async function compareLists(context: CheckContext): Promise<string> {
  const { cluster, proxyUrl } = await startProxiedCluster(context);
  const memberUrls = cluster.members.map(({ clientUrl }) => clientUrl);
  const servers = [await startApiServer(context, memberUrls), await startApiServer(context, [proxyUrl])];

  for (let index = 0; index < listedCount; index++) {
    const body = { metadata: { name: `listed-${index}` }, data: { padding: "x".repeat(1_000) } };
    assert.equal((await servers[0]!.request({ method: "POST", path: configMaps, body })).status, 201);
  }

  const timesMs = servers.map((): number[] => []);
  for (let round = 0; round < listCount; round++) {
    for (const [index, server] of servers.entries()) {
      // After a write to another resource, the cache learns that it is current only from a watch progress request.
      await cluster.members[0]!.client.call("KV.Put", { key: Buffer.from("elsewhere") });
      await sleep(progressPeriodMs);

      const startedMs = performance.now();
      const { body } = await server.request({ path: configMaps });
      timesMs[index]!.push(performance.now() - startedMs);
      assert.equal(body.items.length, listedCount);
    }
  }

  const [directMs = 0, proxiedMs = 0] = timesMs.map((times) => times.sort((a, b) => a - b)[listCount >> 1]);
  const summary =
    `the median list takes ${proxiedMs.toFixed(1)} ms with the proxy, ` + `and ${directMs.toFixed(1)} ms without`;
  assert.ok(proxiedMs <= slowdownMax * directMs, summary);
  return summary;
}

async function startProxiedCluster({ dir, defer }: CheckContext) {
  const cluster = await ProcessCluster.start(3, await prepareMutualTls(dir, "kube-apiserver"));
  defer(() => cluster.stop());

  await makeCert(dir, "proxy", "ca", { subject: "/O=proxy" });
  const { ca, cert, key } = tlsFilesIn(dir, "proxy");
  const flags = { cacert: ca, cert, key, "trusted-ca-file": ca, "cert-file": cert, "key-file": key };
  const proxy = await startProxy([
    `--endpoints=${cluster.endpoints}`,
    ...Object.entries(flags).map(([name, file]) => `--${name}=${file}`),
  ]);
  defer(() => proxy.stop());

  const proxied = new EtcdClient(proxy.endpoint, readTlsFiles(tlsFilesIn(dir, "root")));
  defer(() => proxied.close());
  return { cluster, proxyUrl: `https://${proxy.endpoint}`, proxied };
}

async function startApiServer({ dir, defer }: CheckContext, etcdUrls: readonly string[]): Promise<ApiServer> {
  const apiServer = new ApiServer(dir);
  defer(() => apiServer.stop());
  await apiServer.start(etcdUrls);
  return apiServer;
}
