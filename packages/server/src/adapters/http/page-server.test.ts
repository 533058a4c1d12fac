import assert from "node:assert/strict";
import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, describe, test } from "node:test";
import { routeSocket } from "@etcd-ts/wire/node";
import { type HttpHandler, type HttpRequest, silentLogger } from "../../ports/index.ts";
import { NodeClock } from "../os/node-clock.ts";
import type { Http1Limits } from "./http1-server.ts";
import { PageServer } from "./page-server.ts";

const text = { "Content-Type": "text/plain" };
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

/** Starts a PageServer on a free port, and opens an HTTP/2 client session to it. */
async function start(handler: HttpHandler, limits: Partial<Http1Limits> = {}) {
  const pages = new PageServer({ handler, clock: new NodeClock(), log: silentLogger, limits });
  const listener = createServer((socket) => routeSocket(socket, { ...pages, sniffDeadlineMs: 10_000 }));
  await new Promise<void>((done) => listener.listen(0, "127.0.0.1", done));
  const url = `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  const session = connect(url);
  session.on("error", () => {});
  cleanups.push(() => {
    listener.close();
    session.destroy();
  });
  return { pages, url, session };
}

interface Asked {
  readonly path?: string;
  readonly method?: string;
  readonly body?: string;
}

interface Answer {
  readonly status: number;
  readonly headers: Record<string, unknown>;
  readonly body: string;
}

function ask(session: ClientHttp2Session, { path = "/", method = "GET", body }: Asked): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ":path": path, ":method": method, "x-told": "1" });
    let response: IncomingHttpHeaders = {};
    let said = "";
    stream.on("response", (headers) => {
      response = headers;
    });
    stream.on("data", (chunk) => {
      said += chunk;
    });
    stream.on("error", reject);
    stream.on("end", () => {
      // Node adds a symbol-keyed property to the headers, which Object.entries() omits.
      const { ":status": status, date, ...headers } = Object.fromEntries(Object.entries(response));
      assert.ok(date);
      resolve({ status: Number(status), headers, body: said });
    });
    stream.end(body);
  });
}

/** Sends a request as `ask` does, but over HTTP/1.1. */
async function askPlainly(url: string, { path = "/", ...request }: Asked): Promise<Answer> {
  const response = await fetch(url + path, { ...request, headers: { "x-told": "1", connection: "close" } });
  const { date, connection, ...headers } = Object.fromEntries(response.headers);
  assert.ok(date && connection);
  return { status: response.status, headers, body: await response.text() };
}

async function* pieces(...texts: string[]): AsyncGenerator<Uint8Array> {
  for (const piece of texts) yield new TextEncoder().encode(piece);
}

const tell = (request: HttpRequest) => {
  const { method, path, query, headers, tls } = request;
  return JSON.stringify([method, path, query, headers["host"], headers["x-told"], tls, String(request.body)]);
};

describe("HTTP/2 compared with HTTP/1.1", () => {
  const pages: readonly (readonly [string, Asked, HttpHandler])[] = [
    ["a text", {}, (request) => ({ status: 200, headers: text, body: tell(request) })],
    [
      "a query",
      { path: "/v2/keys/a%20b?wait=true&x" },
      (request) => ({ status: 201, headers: {}, body: tell(request) }),
    ],
    [
      "a body",
      { method: "PUT", body: "value=ü" },
      async (request) => ({ status: 200, headers: text, body: request.body }),
    ],
    ["common headers", {}, () => ({ status: 200, headers: text, commonHeaders: { "X-Etcd-Index": "1" }, body: "" })],
    ["HEAD", { method: "HEAD" }, () => ({ status: 200, headers: text, body: "unseen" })],
    ["no content", { method: "PUT" }, () => ({ status: 204, headers: {}, body: "" })],
    ["a body too large", { method: "PUT", body: "x".repeat(101) }, () => ({ status: 200, headers: {}, body: "" })],
    ["a large answer", {}, () => ({ status: 200, headers: text, body: "x".repeat(3_000_000) })],
    ["a failure", {}, () => Promise.reject(new Error("secret"))],
    ["a header that cannot be sent", {}, () => ({ status: 200, headers: { a: "b\r\nc: d" }, body: "" })],
  ];
  for (const [name, request, handler] of pages)
    test(`HTTP/2 and HTTP/1.1 give the same response for ${name}`, async () => {
      const { url, session } = await start(handler, { bodyBytesMax: 100 });
      assert.deepEqual(await ask(session, request), await askPlainly(url, request));
    });

  test("a streamed response is the same over HTTP/2 and HTTP/1.1, except for Transfer-Encoding", async () => {
    const { url, session } = await start(() => ({ status: 200, headers: text, body: pieces("a", "", "bc") }));
    const { headers, ...plain } = await askPlainly(url, {});
    assert.equal(headers["transfer-encoding"], "chunked");
    assert.deepEqual(await ask(session, {}), { ...plain, headers: { "content-type": "text/plain" } });
  });
});

test("raw UTF-8 in an HTTP/2 target is percent-encoded", async () => {
  const { session } = await start(({ path, query }) => ({ status: 200, headers: text, body: `${path} ${query}` }));
  assert.equal((await ask(session, { path: Buffer.from("/ü?é").toString("latin1") })).body, "/%c3%bc %c3%a9");
});

test("a handler is notified when its request is cancelled, and the connection stays open", async () => {
  let asked = () => {};
  const begun = new Promise<void>((resolve) => {
    asked = resolve;
  });
  let left = () => {};
  const gone = new Promise<void>((resolve) => {
    left = resolve;
  });
  const { session } = await start(async ({ path, signal }) => {
    if (path === "/wait") {
      asked();
      await new Promise<void>((done) => signal.addEventListener("abort", () => done()));
      left();
    }
    return { status: 200, headers: text, body: path };
  });
  const waiting = session.request({ ":path": "/wait" });
  waiting.on("error", () => {});
  await begun;
  waiting.close(constants.NGHTTP2_CANCEL);
  await gone;
  assert.equal((await ask(session, { path: "/next" })).body, "/next");
});

test("an HTTP/2 request over the connection limit is rejected with REFUSED_STREAM", async () => {
  let respond = () => {};
  const { session } = await start(
    () =>
      new Promise((resolve) => {
        respond = () => resolve({ status: 200, headers: text, body: "late" });
      }),
    { connectionsMax: 1 },
  );
  const first = ask(session, {});
  await assert.rejects(ask(session, {}), /NGHTTP2_REFUSED_STREAM/);
  respond();
  assert.equal((await first).body, "late");
});

test("close() lets an in-flight response finish, then closes the connection", async () => {
  let respond = () => {};
  let asked = () => {};
  const begun = new Promise<void>((resolve) => {
    asked = resolve;
  });
  const { pages, session } = await start(() => {
    asked();
    return new Promise((resolve) => {
      respond = () => resolve({ status: 200, headers: text, body: "late" });
    });
  });
  const first = ask(session, {});
  await begun;
  const closed = pages.close({ graceMs: 60_000 });
  respond();
  assert.equal((await first).body, "late");
  await closed;
});
