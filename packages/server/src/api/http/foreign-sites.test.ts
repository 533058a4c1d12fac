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
const cases: readonly (readonly [title: string, asked: Asked, status: number])[] = [
  ["a program, which names no origin", { headers: {} }, 200],
  ["a page of another site that posts", { headers: { origin: evil } }, 403],
  ["a page without an origin of its own", { headers: { origin: "null" } }, 403],
  ["a page of another site that reads, and is shown nothing", { headers: { origin: evil }, method: "GET" }, 200],
  ["a page of another site that --cors names", { headers: { origin: evil }, cors: [evil] }, 200],
  ["a page of any site with --cors *", { headers: { origin: evil }, cors: ["*"] }, 200],
  ["a page of this machine", { headers: { origin: "http://localhost:5173", host: "10.0.0.1:2379" } }, 200],
  ["a page of the same host at another port", { headers: { origin: "http://10.0.0.1", host: "10.0.0.1:2379" } }, 200],
  [
    "a page of the same origin by the browser's word, behind a proxy that changes the host",
    { headers: { origin: "https://etcd.example", host: "10.0.0.1", "sec-fetch-site": "same-origin" } },
    200,
  ],
  ["DNS rebinding", { headers: { origin: evil, host: "evil.example:2379" } }, 421],
  ["DNS rebinding, and reads", { headers: { ...german, host: "evil.example" }, method: "GET" }, 421],
  ["a program that uses such a name", { headers: { host: "evil.example" } }, 200],
  ["a browser that uses a member's name", { headers: { ...german, host: "m1.example.com:2379" } }, 200],
  ["a browser that uses an address", { headers: { ...german, host: "[::1]:2379" }, from: "[::1]:9" }, 200],
  ["a browser that uses a name of this network", { headers: { ...german, host: "etcd.home.arpa" } }, 200],
  ["a browser on another machine", { headers: { ...german, host: "etcd.example" }, from: "10.0.0.2:9" }, 200],
  ["a browser over TLS", { headers: { ...german, host: "etcd.example" }, tls: true }, 200],
  [
    "a browser, where --host-whitelist decides",
    { headers: { ...german, host: "evil.example" }, takesAllHosts: true },
    200,
  ],
];

for (const [title, asked, expected] of cases)
  test(`${expected === 200 ? "answered" : "refused"}: ${title}`, async () =>
    assert.equal(await status(asked), expected));
