import assert from "node:assert/strict";
import { Agent, request as httpRequest, type IncomingMessage } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { Readable } from "node:stream";
import { afterEach, test } from "node:test";
import { type HttpHandler, type HttpRequest, silentLogger } from "../../ports/index.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { type Http1Limits, Http1Server } from "./http1-server.ts";

const text = { "Content-Type": "text/plain" };
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

/** A FakeClock that runs `endOfTurn` callbacks on the real event loop, so that it works with real sockets. */
class SocketClock extends FakeClock {
  override endOfTurn(run: () => void): void {
    setImmediate(run);
  }
}

/** Starts a server on a free port whose timeouts run on a fake clock. */
async function start(handler: HttpHandler, limits: Partial<Http1Limits> = {}) {
  const clock = new SocketClock();
  const http = new Http1Server({ handler, clock, log: silentLogger, limits });
  const listener: Server = createServer((socket) => http.accept(socket));
  await new Promise<void>((done) => listener.listen(0, "127.0.0.1", done));
  const port = (listener.address() as AddressInfo).port;
  const agent = new Agent({ keepAlive: true });
  cleanups.push(() => {
    listener.close();
    agent.destroy();
  });
  return { clock, http, port, agent };
}

interface Answer {
  status: number;
  headers: IncomingMessage["headers"];
  body: string;
}

function send(
  { port, agent }: { port: number; agent: Agent },
  { path = "/", method = "GET", body }: { path?: string; method?: string; body?: string } = {},
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = httpRequest({ port, agent, path, method, host: "127.0.0.1" }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () =>
        resolve({ status: response.statusCode!, headers: response.headers, body: Buffer.concat(chunks).toString() }),
      );
    });
    request.on("error", reject);
    request.end(body);
  });
}

/**
 * Sends `bytes` on a new TCP connection. When the connection closes, `closed` resolves to everything that the server
 * sent.
 */
function raw(port: number, bytes: string): { socket: Socket; closed: Promise<string> } {
  const socket = connect(port, "127.0.0.1", () => socket.write(bytes));
  cleanups.push(() => socket.destroy());
  const closed = new Promise<string>((resolve) => {
    let said = "";
    socket.on("data", (chunk) => {
      said += chunk;
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(said));
  });
  return { socket, closed };
}

const echo: HttpHandler = (request: HttpRequest) => ({
  status: 200,
  headers: text,
  body: `${request.method} ${request.path} ?${request.query} ${new TextDecoder().decode(request.body)}`,
});

test("the handler receives a request's method, path, query and body, and the response has Content-Length, Content-Type and Date", async () => {
  const server = await start(echo);
  const response = await send(server, { method: "PUT", path: "/v2/keys/a%20b?x=1&y", body: "value=1" });
  assert.equal(response.body, "PUT /v2/keys/a%20b ?x=1&y value=1");
  assert.equal(response.headers["content-length"], String(response.body.length));
  assert.equal(response.headers["content-type"], "text/plain");
  assert.ok(response.headers.date);
});

test("one keep-alive connection serves several requests", async () => {
  const server = await start(echo);
  for (let i = 0; i < 3; i++) await send(server);
  assert.equal(server.http.connectionCount, 1);
});

test("raw UTF-8 in a target is served, and so is a GET with bare line feeds, which closes the connection", async () => {
  const server = await start(echo);
  const put = "PUT /ü?é HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nü";
  const said = await raw(server.port, `${put}GET /last HTTP/1.1\nHost: x\n\n${put}`).closed;
  assert.match(said, /PUT \/%c3%bc \?%c3%a9 üHTTP.*Connection: close.*GET \/last \? $/s);
});

test("bare line feeds get 400 in a request that writes or has a body", async () => {
  const server = await start(echo);
  for (const request of ["DELETE / HTTP/1.1\nHost: x\n\n", "GET / HTTP/1.1\nHost: x\nContent-Length: 1\n\na"])
    assert.match(await raw(server.port, request).closed, /^HTTP\/1.1 400/);
});

const pipelined = (paths: readonly string[]) => paths.map((path) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`).join("");

test("pipelined requests are served one after the other, in order", async () => {
  const seen: string[] = [];
  const server = await start(async ({ path }) => {
    seen.push(`begin ${path}`);
    await new Promise(setImmediate);
    seen.push(`end ${path}`);
    return { status: 200, headers: text, body: path };
  });
  const { closed } = raw(server.port, `${pipelined(["/a"])}GET /b HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);
  assert.match(await closed, /\/aHTTP[\s\S]*\/b$/);
  assert.deepEqual(seen, ["begin /a", "end /a", "begin /b", "end /b"]);
});

test("when a pipelining client disconnects, the current handler is notified and no further request starts", async () => {
  const seen: string[] = [];
  let begun = () => {};
  const first = new Promise<void>((resolve) => {
    begun = resolve;
  });
  let ended = () => {};
  const last = new Promise<void>((resolve) => {
    ended = resolve;
  });
  const server = await start(async ({ path, signal }) => {
    seen.push(path);
    begun();
    await new Promise<void>((done) => signal.addEventListener("abort", () => done()));
    ended();
    return { status: 200, headers: text, body: path };
  });
  const { socket } = raw(server.port, pipelined(["/a", "/b", "/c"]));
  await first;
  socket.resetAndDestroy();
  await last;
  await new Promise(setImmediate);
  assert.deepEqual(seen, ["/a"]);
});

test("a client that pipelines too many requests is disconnected", async () => {
  let begun = 0;
  const server = await start(({ signal }) => {
    begun++;
    return new Promise((resolve) => {
      signal.addEventListener("abort", () => resolve({ status: 200, headers: text, body: "" }));
    });
  });
  const { closed } = raw(server.port, pipelined(Array.from({ length: 65 }, () => "/")));
  assert.equal(await closed, "");
  assert.ok(begun <= 1, `${begun} were begun`);
});

test("a HEAD response has headers but no body, and a 204 has neither a length nor a body", async () => {
  const server = await start((request) => ({
    status: request.method === "HEAD" ? 200 : 204,
    headers: {},
    body: request.method === "HEAD" ? "abc" : "",
  }));
  const head = await send(server, { method: "HEAD" });
  assert.deepEqual([head.headers["content-length"], head.body], ["3", ""]);
  assert.equal((await send(server)).headers["content-length"], undefined);
});

test("a streaming response sends its headers before its first chunk is ready, and then all chunks in order", async () => {
  let release: (() => void) | undefined;
  const server = await start(() => ({
    status: 200,
    headers: text,
    body: (async function* () {
      await new Promise<void>((done) => {
        release = done;
      });
      yield new TextEncoder().encode("one,");
      yield new TextEncoder().encode("two");
    })(),
  }));
  const body = await new Promise<string>((resolve) => {
    httpRequest({ port: server.port, host: "127.0.0.1", agent: server.agent }, (response) => {
      let said = "";
      response.on("data", (chunk) => {
        said += chunk;
      });
      response.on("end", () => resolve(said));
      release!();
    }).end();
  });
  assert.equal(body, "one,two");
});

test("a client disconnect aborts the request's signal and ends the stream", async () => {
  let aborted: (() => void) | undefined;
  let ended: (() => void) | undefined;
  const wasAborted = new Promise<void>((done) => {
    aborted = done;
  });
  const wasEnded = new Promise<void>((done) => {
    ended = done;
  });
  const server = await start((request) => ({
    status: 200,
    headers: text,
    body: (async function* () {
      try {
        yield new Uint8Array(1);
        await new Promise<void>((done) => request.signal.addEventListener("abort", () => done()));
        aborted!();
        yield new Uint8Array(1);
      } finally {
        ended!();
      }
    })(),
  }));
  const { socket } = raw(server.port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  socket.once("data", () => socket.destroy());
  await wasAborted;
  await wasEnded;
});

test("a connection is closed if its request headers are incomplete after headersTimeoutMs", async () => {
  const server = await start(echo, { headersTimeoutMs: 1000 });
  const { socket, closed } = raw(server.port, "GET / HTTP/1.1\r\nHost:");
  await untilConnected(server.http);
  server.clock.advance(999);
  assert.equal(socket.destroyed, false);
  server.clock.advance(1);
  assert.equal(await closed, "");
});

test("a connection is closed if its request body is incomplete after bodyTimeoutMs", async () => {
  const server = await start(echo, { bodyTimeoutMs: 1000 });
  const { socket, closed } = raw(
    server.port,
    "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n12",
  );
  await new Promise((done) => socket.once("data", done));
  server.clock.advance(1000);
  assert.match(await closed, /^HTTP\/1.1 100 Continue\r\n\r\n$/);
});

test("an idle connection is closed after its timeout", async () => {
  const server = await start(echo, { idleTimeoutMs: 500, headersTimeoutMs: 500 });
  const { socket, closed } = raw(server.port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  await new Promise((done) => socket.once("data", done));
  await new Promise((done) => setImmediate(done));
  server.clock.advance(1000);
  assert.match(await closed, /^HTTP\/1.1 200 OK/);
  assert.equal(server.clock.pendingTimers, 0);
});

test("a client that stops reading its response is disconnected after writeTimeoutMs", async () => {
  const server = await start(() => ({ status: 200, headers: text, body: new Uint8Array(64 * 1024 * 1024) }), {
    writeTimeoutMs: 1000,
  });
  const { socket } = raw(server.port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  await new Promise((done) => socket.once("data", done));
  socket.pause();
  await untilConnected(server.http);
  server.clock.advance(1000);
  await untilGone(server.http);
});

test("bodies over the size limit are rejected, with or without a declared length", async () => {
  const server = await start(echo, { bodyBytesMax: 10 });
  const declared = await send(server, { method: "PUT", body: "12345678901" });
  assert.deepEqual([declared.status, declared.body], [413, "http: request body too large\n"]);
  const { closed } = raw(
    server.port,
    "PUT / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nb\r\n12345678901\r\n",
  );
  assert.match(await closed, /^HTTP\/1.1 413 /);
  assert.equal((await send(server, { method: "PUT", body: "1234567890" })).status, 200);
});

test("oversized headers get 431 and malformed HTTP gets 400, as in Go, and a non-HTTP client is disconnected without a response", async () => {
  const server = await start(echo, { headersBytesMax: 1024 });
  assert.match(
    await raw(server.port, `GET / HTTP/1.1\r\nA: ${"x".repeat(2000)}\r\n\r\n`).closed,
    /^HTTP\/1.1 431 Request Header Fields Too Large\r\n/,
  );
  assert.match(
    await raw(server.port, "BREW / HTTP/1.1\r\n\r\n").closed,
    /^HTTP\/1.1 400 Bad Request\r\n[\s\S]*400 Bad Request$/,
  );
  assert.equal(await raw(server.port, "INVALID CONNECTION PREFACE\r\n\r\n").closed, "");
});

test("a failing handler causes a 500 without details", async () => {
  const server = await start(() => {
    throw new Error("secret");
  });
  const response = await send(server);
  assert.deepEqual([response.status, response.body], [500, "Internal Server Error\n"]);
});

test("connections over the limit are closed at once", async () => {
  const server = await start(echo, { connectionsMax: 1 });
  await send(server);
  assert.equal(await raw(server.port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n").closed, "");
});

test("close() closes idle connections and lets an in-flight response finish", async () => {
  let respond: (() => void) | undefined;
  const server = await start(async (request) => {
    if (request.path === "/slow")
      await new Promise<void>((done) => {
        respond = done;
      });
    return { status: 200, headers: text, body: request.path };
  });
  const idle = raw(server.port, "GET /fast HTTP/1.1\r\nHost: x\r\n\r\n");
  await new Promise((done) => idle.socket.once("data", done));
  const busy = raw(server.port, "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n");
  while (respond === undefined) await new Promise((done) => setImmediate(done));
  const closed = server.http.close({ graceMs: 1000 });
  await idle.closed;
  respond();
  await closed;
  assert.match(await busy.closed, /Connection: close[\s\S]*\/slow$/);
  assert.equal(server.http.connectionCount, 0);
});

test("close() waits no longer than its grace period", async () => {
  const server = await start(() => new Promise(() => {}));
  const { closed } = raw(server.port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  await untilConnected(server.http);
  const closing = server.http.close({ graceMs: 1000 });
  server.clock.advance(1000);
  await closing;
  await closed;
});

test("one connection serves requests without a body, with Content-Length and with chunked encoding in sequence", async () => {
  const server = await start(echo);
  const { socket, closed } = raw(server.port, "GET /a HTTP/1.1\r\nHost: x\r\n\r\n");
  const more = [
    "PUT /b HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n1",
    "PUT /c HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n2\r\n0\r\n\r\n",
    "GET /d HTTP/1.1\r\nHost: x\r\n\r\n",
    "GET /e HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
  ];
  for (const request of more) {
    await new Promise((done) => socket.once("data", done));
    socket.write(request);
  }
  assert.deepEqual((await closed).match(/(GET|PUT) \/.*/g)?.map(sentOnly), [
    "GET /a ? ",
    "PUT /b ? 1",
    "PUT /c ? 2",
    "GET /d ? ",
    "GET /e ? ",
  ]);
});

/** Returns a response body without the status line of the next response, which follows it on the same line. */
function sentOnly(text: string): string {
  return text.replace(/HTTP.*/, "");
}

test("pipelined requests get their responses in order", async () => {
  let respond: (() => void) | undefined;
  const server = await start(async ({ path }) => {
    if (path === "/a")
      await new Promise<void>((done) => {
        respond = done;
      });
    return { status: 200, headers: text, body: path };
  });
  const { socket, closed } = raw(server.port, "GET /a HTTP/1.1\r\nHost: x\r\n\r\n");
  while (respond === undefined) await new Promise((done) => setImmediate(done));
  socket.write("GET /b HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  await new Promise((done) => setImmediate(done));
  respond();
  assert.match(await closed, /\/aHTTP[\s\S]*\/b$/);
});

test("the server stops reading from a client that keeps sending without waiting for its response", async () => {
  let isAsked = false;
  const server = await start(() => {
    isAsked = true;
    return new Promise(() => {});
  });
  const { socket } = raw(server.port, "GET /a HTTP/1.1\r\nHost: x\r\n\r\n");
  while (!isAsked) await new Promise((done) => setImmediate(done));
  const isTaken = new Promise<boolean>((resolve) => socket.write(Buffer.alloc(64 * 1024 * 1024), () => resolve(true)));
  const isLate = new Promise<boolean>((resolve) => setTimeout(() => resolve(false), 200));
  assert.equal(await Promise.race([isTaken, isLate]), false);
});

test("a response whose header value contains a line break is replaced by status 500, without that header", async () => {
  const server = await start(() => ({ status: 301, headers: { Location: "/a\r\nSet-Cookie: b" }, body: "" }));
  const response = await send(server);
  assert.deepEqual(
    [response.status, response.headers.location, response.headers["set-cookie"]],
    [500, undefined, undefined],
  );
});

test("small and large non-ASCII response bodies arrive unchanged, whether they are given as text or as bytes", async () => {
  const large = "\u20ac".repeat(50_000);
  const bodies = ["\u00e4\u20ac", new TextEncoder().encode("\u00e4\u20ac"), large, new TextEncoder().encode(large)];
  const server = await start(({ query }) => ({ status: 200, headers: text, body: bodies[Number(query)]! }));
  const heard = await Promise.all(bodies.map((_, i) => send(server, { path: `/?${i}` })));
  assert.ok(heard.every(({ body }, i) => body === ["\u00e4\u20ac", "\u00e4\u20ac", large, large][i]));
});

test("if a streamed response body throws, the connection is closed without the final chunk, and the error is not sent to the client", async () => {
  const server = await start(() => ({
    status: 200,
    headers: text,
    body: (async function* () {
      yield new TextEncoder().encode("one");
      throw new Error("secret");
    })(),
  }));
  const { closed } = raw(server.port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  assert.doesNotMatch(await closed, /secret|\r\n0\r\n/);
});

async function untilConnected(http: Http1Server): Promise<void> {
  while (http.connectionCount === 0) await new Promise((done) => setImmediate(done));
}

async function untilGone(http: Http1Server): Promise<void> {
  while (http.connectionCount > 0) await new Promise((done) => setImmediate(done));
}

test("a request with two Host headers gets status 400, whether it is the first request on its connection or a later one", async () => {
  const seen: string[] = [];
  const server = await start(({ path }) => {
    seen.push(path);
    return { status: 200, headers: text, body: "" };
  });
  const twoHosts = "GET /two HTTP/1.1\r\nHost: a\r\nhost: b\r\nConnection: close\r\n\r\n";
  assert.match(await raw(server.port, twoHosts).closed, /^HTTP\/1.1 400 .*too many Host headers/s);
  assert.match(await raw(server.port, pipelined(["/one"]) + twoHosts).closed, /^HTTP\/1.1 200 .*HTTP\/1.1 400 /s);
  assert.deepEqual(seen, ["/one"]);
});

const halfClosedRequests = {
  "a plain request": ["GET /a HTTP/1.1\r\nHost: x\r\n\r\n"],
  "a request of HTTP/1.0": ["GET /a HTTP/1.0\r\n\r\n"],
  "pipelined requests": ["GET /a HTTP/1.1\r\nHost: x\r\n\r\nGET /b HTTP/1.1\r\nHost: x\r\n\r\n"],
  "a request behind a plain one": ["GET /a HTTP/1.1\r\nHost: x\r\n\r\n", "GET /b HTTP/1.1\r\nHost: x\r\n\r\n"],
};

for (const [name, [first = "", rest = ""]] of Object.entries(halfClosedRequests)) {
  test(`a client that half-closes gets its responses, then the connection ends: ${name}`, async () => {
    let client: Socket | undefined;
    const server = await start(async ({ path, signal, connectionSignal }) => {
      if (path === "/a") client?.end(rest);
      if (!signal.aborted) await new Promise<void>((done) => signal.addEventListener("abort", done));
      await new Promise(setImmediate);
      return { status: 200, headers: text, body: `[${path} ${connectionSignal?.aborted}]` };
    });
    const { socket, closed } = raw(server.port, first);
    client = socket;
    const wanted = (first + rest).match(/(?<=GET )\/\w/g)?.map((path) => `[${path} false]`);
    assert.deepEqual((await closed).match(/\[.*?\]/g), wanted);
  });
}

test("a streamed response that waits for the client many times leaks no listeners", async (t) => {
  const emitWarning = t.mock.method(process, "emitWarning", () => {});
  const piece = new Uint8Array(256 * 1024);
  const server = await start(() => ({ status: 200, headers: text, body: Readable.from(Array(32).fill(piece)) }));

  // Without keep-alive, Node's parser serves the request instead of the fast path.
  for (const agent of [server.agent, new Agent({ keepAlive: false })]) {
    const { body } = await send({ port: server.port, agent }, { method: "POST", body: "{}" });
    assert.equal(body.length, 32 * piece.length);
  }

  assert.equal(emitWarning.mock.callCount(), 0);
});
