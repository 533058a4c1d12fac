import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpRequest } from "../../ports/index.ts";
import { withoutForeignSites } from "./foreign-sites.ts";

interface Asked {
  readonly headers: Readonly<Record<string, string>>;
  readonly method?: string;
  readonly from?: string;
  readonly tls?: boolean;
  readonly cors?: readonly string[];
  readonly takesAllHosts?: boolean;
}

async function status({
  headers,
  method = "POST",
  from = "127.0.0.1:9",
  tls = false,
  ...flags
}: Asked): Promise<number> {
  const refused: string[] = [];
  const handler = withoutForeignSites(() => ({ status: 200, headers: {}, body: "" }), {
    cors: [],
    takesAllHosts: false,
    ...flags,
    isKnownHost: (host) => host === "m1.example.com",
    onRefused: (site) => refused.push(site),
  });
  const request: HttpRequest = {
    method,
    path: "/v3/kv/put",
    query: "",
    headers: { host: "localhost:2379", ...headers },
    body: new Uint8Array(0),
    tls: tls ? { clientCommonName: "" } : undefined,
    remoteAddress: from,
    signal: new AbortController().signal,
  };
  const response = await handler(request);
  assert.equal(refused.length, response.status === 200 ? 0 : 1);
  return response.status;
}

const evil = "http://evil.example";
const german = { "accept-language": "de" };
const rebound = { host: "evil.example", "accept-language": "*", "user-agent": "node" };
const cases: readonly (readonly [title: string, asked: Asked, status: number])[] = [
  ["a non-browser request without an Origin header", { headers: {} }, 200],
  ["a cross-site POST", { headers: { origin: evil } }, 403],
  ["a POST with Origin: null", { headers: { origin: "null" } }, 403],
  ["a cross-site GET", { headers: { origin: evil }, method: "GET" }, 200],
  ["a POST from an origin that --cors lists", { headers: { origin: evil }, cors: [evil] }, 200],
  ["a POST from any origin with --cors *", { headers: { origin: evil }, cors: ["*"] }, 200],
  ["a POST from a page on localhost", { headers: { origin: "http://localhost:5173", host: "10.0.0.1:2379" } }, 200],
  ["a POST from another port of the same host", { headers: { origin: "http://10.0.0.1", host: "10.0.0.1:2379" } }, 200],
  [
    "a POST with Sec-Fetch-Site: same-origin, behind a proxy that changes the Host header",
    { headers: { origin: "https://etcd.example", host: "10.0.0.1", "sec-fetch-site": "same-origin" } },
    200,
  ],
  ["a POST with DNS rebinding", { headers: { origin: evil, host: "evil.example:2379" } }, 421],
  ["a GET with DNS rebinding", { headers: { ...german, host: "evil.example" }, method: "GET" }, 421],
  ["a non-browser request with an unknown host name", { headers: { host: "evil.example" } }, 200],
  ["Node's fetch with an unknown host name", { headers: { ...rebound, "sec-fetch-mode": "cors" } }, 200],
  ["a GET with DNS rebinding that imitates Node's fetch", { headers: rebound, method: "GET" }, 421],
  [
    "a CORS preflight with DNS rebinding",
    { headers: { ...rebound, origin: evil, "sec-fetch-mode": "cors" }, method: "OPTIONS" },
    421,
  ],
  ["a browser that uses a member's name", { headers: { ...german, host: "m1.example.com:2379" } }, 200],
  ["a browser that uses an IP address", { headers: { ...german, host: "[::1]:2379" }, from: "[::1]:9" }, 200],
  ["a browser that uses a name under home.arpa", { headers: { ...german, host: "etcd.home.arpa" } }, 200],
  ["a browser on another machine", { headers: { ...german, host: "etcd.example" }, from: "10.0.0.2:9" }, 200],
  ["a browser over TLS", { headers: { ...german, host: "etcd.example" }, tls: true }, 200],
  [
    "a browser with any host name, if that check is left to --host-whitelist",
    { headers: { ...german, host: "evil.example" }, takesAllHosts: true },
    200,
  ],
];

for (const [title, asked, expected] of cases)
  test(`the cross-site check ${expected === 200 ? "allows" : "rejects"} ${title}`, async () =>
    assert.equal(await status(asked), expected));
