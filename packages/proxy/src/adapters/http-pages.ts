/**
 * The pages of the proxy for operators: `/health` and `/proxy/health`, a member's `/metrics`, and `/proxy/metrics` of its own.
 */
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { type EtcdClient, EtcdError } from "@etcd-ts/client";
import type { HttpHandler, HttpResponse } from "@etcd-ts/server/node";
import type { TlsDialer } from "@etcd-ts/wire/node";
import type { GrpcProxy } from "../create-proxy.ts";

const healthTimeoutMs = 1_000;
const metricsTimeoutMs = 30_000;
const plainText = { "Content-Type": "text/plain; charset=utf-8" };

interface PageParts {
  readonly client: EtcdClient;
  readonly proxy: GrpcProxy;
  readonly dialer: TlsDialer;
  /** Whether endpoints without a scheme use TLS. */
  readonly isSecure: boolean;
}

/** Returns the handler for requests over HTTP/1.1 and HTTP/2. */
export function proxyPages(parts: PageParts): HttpHandler {
  return ({ path }) => {
    if (path === "/health" || path === "/proxy/health") return serveHealth(parts.client);
    if (path === "/metrics") return copyMetrics(parts);
    if (path === "/proxy/metrics")
      return { status: 200, headers: { "Content-Type": "text/plain; version=0.0.4" }, body: ownMetrics(parts.proxy) };
    return { status: 404, headers: plainText, body: "404 page not found\n" };
  };
}

async function serveHealth(client: EtcdClient): Promise<HttpResponse> {
  let reason = "";
  try {
    await client.get("a", { timeoutMs: healthTimeoutMs });
  } catch (error) {
    // A cluster that requires authentication is alive.
    const isRefused =
      error instanceof EtcdError && ["permissionDenied", "userEmpty", "invalidAuthToken"].includes(error.code);
    if (!isRefused) reason = `GET ERROR:${error instanceof Error ? error.message : String(error)}`;
  }

  const body = JSON.stringify({ health: String(reason === ""), reason });
  return { status: reason === "" ? 200 : 503, headers: { "Content-Type": "application/json" }, body };
}

async function copyMetrics(parts: PageParts): Promise<HttpResponse> {
  try {
    const response = await requestMetrics(parts);
    const headers = { "Content-Type": response.headers["content-type"] ?? "text/plain" };
    return { status: response.statusCode ?? 502, headers, body: response };
  } catch (error) {
    return { status: 500, headers: plainText, body: `${(error as Error).message}\n` };
  }
}

/** Requests the metrics of the preferred member. */
function requestMetrics({ client, dialer, isSecure }: PageParts): Promise<IncomingMessage> {
  const [endpoint = ""] = client.endpoints;
  const scheme = isSecure ? "https" : "http";
  const url = new URL("/metrics", endpoint.includes("://") ? endpoint : `${scheme}://${endpoint}`);
  const signal = AbortSignal.timeout(metricsTimeoutMs);

  const request =
    url.protocol === "https:"
      ? getHttps(url, { ...dialer.requestOptions(), signal })
      : getHttp(url, { agent: false, signal });
  return new Promise((resolve, reject) => request.on("response", resolve).on("error", reject));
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
