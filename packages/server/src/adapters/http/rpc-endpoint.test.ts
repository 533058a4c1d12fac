import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createServer } from "node:tls";
import { Authority } from "../testing/authority.ts";
import { rpcEndpoint } from "./rpc-endpoint.ts";

const options = {
  dialTimeoutMs: 1_000,
  insecureTransport: true,
  insecureSkipTlsVerify: false,
  certFile: "",
  keyFile: "",
  caFile: "",
};

const read: readonly (readonly [string, Partial<typeof options>, string, string])[] = [
  ["127.0.0.1:2379", {}, "127.0.0.1:2379", "http"],
  ["http://m1:2379", {}, "m1:2379", "http"],
  ["http://m1:2379", { insecureTransport: false }, "m1:2379", "http"],
  ["https://m1:2379", {}, "m1:2379", "https"],
  ["https://[fd00::1]:2379/", {}, "[fd00::1]:2379", "https"],
  ["m1:2379", { insecureTransport: false }, "m1:2379", "https"],
  ["m1:2379", { insecureSkipTlsVerify: true }, "m1:2379", "https"],
  ["http://m1:80", {}, "m1", "http"],
  ["unix:///tmp/etcd.sock", {}, "localhost", "http"],
];
for (const [text, more, authority, scheme] of read) {
  test(`rpcEndpoint() resolves ${text} with ${JSON.stringify(more)} to ${scheme}://${authority}`, () => {
    const endpoint = rpcEndpoint(text, { ...options, ...more });
    assert.deepEqual([endpoint.authority, endpoint.scheme], [authority, scheme]);
  });
}

for (const [text, message] of [
  ["m1", 'endpoint "m1" has no port'],
  ["http://m1:2379/path", 'invalid endpoint "http://m1:2379/path"'],
  ["ftp://m1:2379", 'invalid endpoint "ftp://m1:2379"'],
] as const) {
  test(`rpcEndpoint() rejects ${text}`, () => assert.throws(() => rpcEndpoint(text, options), { message }));
}

test("an unreadable CA file fails before any request is sent", () =>
  assert.throws(() => rpcEndpoint("https://m1:1", { ...options, caFile: "/nonexistent/ca" }), /ENOENT.*nonexistent/));

test("a TLS connection succeeds if caFile holds only the intermediate CA that issued the server's certificate", async (t) => {
  const issuing = await (await Authority.create("CN=root")).delegate("CN=issuing");
  const service = await issuing.issue("CN=service", { hosts: ["127.0.0.1"] });
  const dir = mkdtempSync(join(tmpdir(), "rpc-endpoint-"));
  const server = createServer({ ...service, ALPNProtocols: ["h2"] }, (socket) => socket.on("error", () => {}));
  t.after(() => {
    server.close();
    rmSync(dir, { recursive: true });
  });
  writeFileSync(join(dir, "ca.pem"), issuing.cert);
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const stream = await rpcEndpoint(url, { ...options, caFile: join(dir, "ca.pem") }).connect();
  stream.destroy();
});
