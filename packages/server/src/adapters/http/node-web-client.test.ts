import assert from "node:assert/strict";
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import { NodeWebClient } from "./node-web-client.ts";

let server: Server;
let proxy: Server;
const through: string[] = [];

async function listen(handler: (incoming: IncomingMessage, response: ServerResponse) => void): Promise<Server> {
  const made = createServer(handler);
  await new Promise<void>((resolve) => made.listen(0, "127.0.0.1", resolve));
  return made;
}

const portOf = (of: Server) => (of.address() as AddressInfo).port;
const urlOf = (path: string) => `http://127.0.0.1:${portOf(server)}${path}`;

function serve(incoming: IncomingMessage, response: ServerResponse): void {
  const { method, url = "" } = incoming;
  if (url === "/silent") return;
  if (url === "/away") return void response.writeHead(307, { Location: "/here" }).end();
  if (url === "/circle") return void response.writeHead(307, { Location: "/circle" }).end();
  let body = "";
  incoming.on("data", (chunk) => {
    body += chunk;
  });
  incoming.on("end", () => {
    response.writeHead(url === "/missing" ? 404 : 200, { "X-Etcd-Index": "7" }).end(`${method} ${url} ${body}`);
  });
}

function forward(incoming: IncomingMessage, response: ServerResponse): void {
  through.push(incoming.url ?? "");
  const outgoing = request(incoming.url ?? "", { method: incoming.method, headers: incoming.headers }, (found) => {
    response.writeHead(found.statusCode ?? 502, found.headers);
    found.pipe(response);
  });
  incoming.pipe(outgoing);
}

before(async () => {
  server = await listen(serve);
  proxy = await listen(forward);
});
after(() => {
  for (const one of [server, proxy]) {
    one.closeAllConnections();
    one.close();
  }
});

const client = new NodeWebClient({ proxy: "" });

test("ask() sends a URL-encoded form, and returns the status, headers and body", async () => {
  const { status, headers, body } = await client.ask({
    method: "PUT",
    url: urlOf("/here?a=b"),
    form: { value: "x=y&z" },
  });
  assert.deepEqual([status, headers["x-etcd-index"], body], [200, "7", "PUT /here?a=b value=x%3Dy%26z"]);
  assert.equal((await client.ask({ method: "GET", url: urlOf("/missing") })).status, 404);
});

test("a redirected request keeps its method and form body, and a redirect loop fails after 10 redirects", async () => {
  const { body } = await client.ask({ method: "PUT", url: urlOf("/away"), form: { value: "1" } });
  assert.equal(body, "PUT /here value=1");
  await assert.rejects(client.ask({ method: "GET", url: urlOf("/circle") }), { message: "stopped after 10 redirects" });
});

test("ask() rejects on a timeout or a refused connection", async () => {
  const silent = client.ask({ method: "GET", url: urlOf("/silent"), timeoutMs: 50 });
  await assert.rejects(silent, { message: "no response within 50 ms" });
  await assert.rejects(client.ask({ method: "GET", url: "http://127.0.0.1:1/" }), /ECONNREFUSED/);
});

test("a request through a proxy uses the absolute URL, and the proxy's address may lack a scheme", async () => {
  const proxied = new NodeWebClient({ proxy: `127.0.0.1:${portOf(proxy)}` });
  const { body } = await proxied.ask({ method: "GET", url: urlOf("/here") });
  assert.deepEqual([body, through], ["GET /here ", [urlOf("/here")]]);
  assert.throws(() => new NodeWebClient({ proxy: "https://p:1" }), /unsupported proxy address "https:\/\/p:1"/);
  assert.throws(() => new NodeWebClient({ proxy: "http://[" }), { message: 'invalid proxy address "http://["' });
});

test("an https request goes through the proxy's tunnel", async () => {
  const tlsHandshake = 0x16;
  let firstByte: number | undefined;
  proxy.once("connect", (_, socket) => {
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket.once("data", (bytes: Buffer) => {
      firstByte = bytes[0];
      socket.destroy();
    });
  });
  const proxied = new NodeWebClient({ proxy: `127.0.0.1:${portOf(proxy)}` });
  await assert.rejects(proxied.ask({ method: "GET", url: `https://localhost:${portOf(server)}/` }));
  assert.equal(firstByte, tlsHandshake);
});
