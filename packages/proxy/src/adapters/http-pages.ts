/** The proxy's HTTP endpoints: `/health`, `/proxy/health`, a member's `/metrics`, and its own `/proxy/metrics`. */
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { type EtcdClient, EtcdError } from "@etcd-ts/client";
import { messageOf } from "@etcd-ts/server";
import type { HttpHandler, HttpResponse, HttpRoute } from "@etcd-ts/server/node";
import { type TlsDialer, withReason } from "@etcd-ts/wire/node";

const healthTimeoutMs = 1_000;
const metricsTimeoutMs = 30_000;
const plainText = { "Content-Type": "text/plain; charset=utf-8" };

interface PageParts {
  readonly client: EtcdClient;
  /** The HTTP routes that report on the proxy process itself. */
  readonly routes: readonly HttpRoute[];
  readonly dialer: TlsDialer;
  /** Whether endpoints without a scheme use TLS. */
  readonly isSecure: boolean;
}

/** Returns the handler for requests over HTTP/1.1 and HTTP/2. */
export function proxyPages(parts: PageParts): HttpHandler {
  return (request) => {
    const { path, headers } = request;
    if (path === "/health" || path === "/proxy/health") return serveHealth(parts.client);
    if (path === "/metrics") return copyMetrics(parts, headers["accept-encoding"] ?? "identity");

    for (const route of parts.routes) {
      const response = route(request);
      if (response !== undefined) return response;
    }
    return { status: 404, headers: plainText, body: "404 page not found\n" };
  };
}

async function serveHealth(client: EtcdClient): Promise<HttpResponse> {
  let reason = "";
  try {
    await client.get("a", { timeoutMs: healthTimeoutMs });
  } catch (error) {
    // An authentication error still shows that the cluster is healthy.
    const isRefused =
      error instanceof EtcdError && ["permissionDenied", "userEmpty", "invalidAuthToken"].includes(error.code);
    if (!isRefused) reason = `GET ERROR:${messageOf(error)}`;
  }

  const body = JSON.stringify({ health: String(reason === ""), reason });
  return { status: reason === "" ? 200 : 503, headers: { "Content-Type": "application/json" }, body };
}

async function copyMetrics(parts: PageParts, encodings: string): Promise<HttpResponse> {
  try {
    const response = await requestMetrics(parts, encodings);
    const { "content-type": type = "text/plain", "content-encoding": encoding } = response.headers;
    const headers = { "Content-Type": type, ...(encoding !== undefined && { "Content-Encoding": encoding }) };
    return { status: response.statusCode ?? 502, headers, body: response };
  } catch (error) {
    return { status: 500, headers: plainText, body: `${withReason(error as Error).message}\n` };
  }
}

/** Requests the metrics of the preferred member. */
function requestMetrics({ client, dialer, isSecure }: PageParts, encodings: string): Promise<IncomingMessage> {
  const [endpoint = ""] = client.endpoints;
  const scheme = isSecure ? "https" : "http";
  const url = new URL("/metrics", endpoint.includes("://") ? endpoint : `${scheme}://${endpoint}`);
  const options = { signal: AbortSignal.timeout(metricsTimeoutMs), headers: { "Accept-Encoding": encodings } };

  const request =
    url.protocol === "https:"
      ? getHttps(url, { ...dialer.requestOptions(), ...options })
      : getHttp(url, { agent: false, ...options });
  return new Promise((resolve, reject) => request.on("response", resolve).on("error", reject));
}
