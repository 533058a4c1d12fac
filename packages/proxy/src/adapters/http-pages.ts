/**
 * The pages of the proxy for operators: `/health` and `/proxy/health`, a member's `/metrics`, and `/proxy/metrics` of its own.
 */
import { type IncomingMessage, type RequestListener, request as requestHttp, type ServerResponse } from "node:http";
import { request as requestHttps } from "node:https";
import type { SecureContextOptions } from "node:tls";
import { type EtcdClient, EtcdError } from "@etcd-ts/client";
import type { GrpcProxy } from "../create-proxy.ts";

const healthTimeoutMs = 1_000;

/** Returns the listener for requests over HTTP/1.1. */
export function proxyPages({
  client,
  proxy,
  tls,
}: {
  client: EtcdClient;
  proxy: GrpcProxy;
  tls: SecureContextOptions;
}): RequestListener {
  return (request: IncomingMessage, response: ServerResponse) => {
    const path = (request.url ?? "/").split("?")[0];
    if (path === "/health" || path === "/proxy/health") void serveHealth(client, response);
    else if (path === "/metrics") copyMetrics(client.endpoints[0] ?? "", { response, tls });
    else if (path === "/proxy/metrics")
      response.setHeader("Content-Type", "text/plain; version=0.0.4").end(ownMetrics(proxy));
    else response.writeHead(404, { "Content-Type": "text/plain; charset=utf-8" }).end("404 page not found\n");
  };
}

async function serveHealth(client: EtcdClient, response: ServerResponse): Promise<void> {
  let reason = "";
  try {
    await client.get("a", { timeoutMs: healthTimeoutMs });
  } catch (error) {
    // A cluster that requires authentication is alive.
    const isRefused =
      error instanceof EtcdError && ["permissionDenied", "userEmpty", "invalidAuthToken"].includes(error.code);
    if (!isRefused) reason = `GET ERROR:${error instanceof Error ? error.message : String(error)}`;
  }
  response.writeHead(reason === "" ? 200 : 503, { "Content-Type": "application/json" });
  response.end(JSON.stringify({ health: String(reason === ""), reason }));
}

function copyMetrics(
  endpoint: string,
  { response, tls }: { response: ServerResponse; tls: SecureContextOptions },
): void {
  const url = `${endpoint.includes("://") ? endpoint : `http://${endpoint}`}/metrics`;
  const asked = url.startsWith("https:")
    ? requestHttps(url, { ...tls, agent: false })
    : requestHttp(url, { agent: false });
  asked.on("response", (reply) => {
    response.writeHead(reply.statusCode ?? 502, { "Content-Type": reply.headers["content-type"] ?? "text/plain" });
    reply.pipe(response);
  });
  asked.on("error", (error) => {
    if (response.headersSent) response.destroy();
    else response.writeHead(500).end(`${error.message}\n`);
  });
  asked.end();
}

function ownMetrics({ cache, counts }: GrpcProxy): string {
  const rows = [
    ["cache_hits_total", "gauge", "Total number of cache hits", cache.hitCount],
    ["cache_keys_total", "gauge", "Total number of keys/ranges cached", cache.size],
    ["cache_misses_total", "gauge", "Total number of cache misses", cache.missCount],
    ["events_coalescing_total", "counter", "Total number of events coalescing", counts.coalescedEvents],
    ["watchers_coalescing_total", "gauge", "Total number of current watchers coalescing", counts.coalescedWatchers],
  ] as const;
  return rows
    .map(([name, type, help, value]) => {
      const full = `etcd_grpc_proxy_${name}`;
      return `# HELP ${full} ${help}\n# TYPE ${full} ${type}\n${full} ${value}\n`;
    })
    .join("");
}
