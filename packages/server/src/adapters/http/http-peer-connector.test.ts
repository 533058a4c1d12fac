import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { after, test } from "node:test";
import type { StreamEvents } from "../../ports/index.ts";
import { HttpPeerConnector } from "./http-peer-connector.ts";

const endings: (() => void)[] = [];
after(() => {
  for (const end of endings) end();
});

function open(): HttpPeerConnector {
  const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_000 });
  endings.push(() => connector.close());
  return connector;
}

/** Makes `server` listen on a free port until the tests end, and returns its URL. */
async function listening(server: Server): Promise<string> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
  });
  endings.push(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const asked = { path: "/raft/stream/message/1", headers: {}, silenceMs: 1_000 };

for (const url of ["http://127.0.0.1:99999", " http://127.0.0.1:1", "nonsense"])
  test(`openStream() does not throw for the invalid URL ${JSON.stringify(url)}, but calls onEnd later with an error`, async () => {
    const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_000 });
    let hasReturned = false;
    const ended = new Promise<Parameters<StreamEvents["onEnd"]>[0]>((resolve) => {
      const onEnd: StreamEvents["onEnd"] = (how) => {
        assert.equal(hasReturned, true);
        resolve(how);
      };
      connector.openStream(url, asked, { onOpen() {}, onData() {}, onEnd });
      hasReturned = true;
    });
    assert.ok((await ended).error instanceof Error);
    connector.close();
  });

test("an upload that is rejected before it is complete is aborted", async () => {
  const url = await listening(
    createHttpServer((_request, response) => {
      response.writeHead(403, { "Content-Length": "2" });
      response.end("no");
    }),
  );
  let isGivenUp = () => {};
  const givenUp = new Promise<void>((resolve) => {
    isGivenUp = resolve;
  });
  async function* endless(): AsyncGenerator<Uint8Array> {
    try {
      for (;;) yield new Uint8Array(65_536);
    } finally {
      isGivenUp();
    }
  }
  const request = { method: "POST", path: "/raft/snapshot", headers: {}, body: endless(), timeoutMs: 5_000 } as const;
  const { status } = await open().request(url, request);
  assert.equal(status, 403);
  const isBrokenOff = await Promise.race([
    givenUp.then(() => true),
    new Promise<boolean>((resolve) => setTimeout(resolve, 60_000, false).unref()),
  ]);
  assert.equal(isBrokenOff, true);
});

const small = { method: "GET", path: "/version", headers: {}, body: new Uint8Array(0), timeoutMs: 1_000 } as const;

test("a request whose response trickles in forever times out", async () => {
  const url = await listening(
    createServer((socket) => {
      socket.write("HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n");
      const drip = setInterval(() => socket.write("x"), 50);
      socket.on("close", () => clearInterval(drip));
    }),
  );
  const outcome = await Promise.race([
    open()
      .request(url, small)
      .then(
        () => "answered",
        (error: Error) => error.message,
      ),
    new Promise<string>((resolve) => setTimeout(resolve, 60_000, "still waiting").unref()),
  ]);
  assert.equal(outcome, "no response within 1000 ms");
});

test("an unrequested 101 Switching Protocols response fails a request or stream, instead of leaving it hanging", async () => {
  const url = await listening(
    createServer((socket) => {
      socket.once("data", () =>
        socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"),
      );
    }),
  );
  const requested = open()
    .request(url, { ...small, timeoutMs: 60_000 })
    .then(
      () => "answered",
      (error: Error) => error.message,
    );
  assert.equal(await requested, "the connection was closed without a response");
  const streamed = new Promise<string | undefined>((resolve) => {
    const onEnd: StreamEvents["onEnd"] = ({ error }) => resolve(error?.message);
    open().openStream(url, { ...asked, silenceMs: 60_000 }, { onOpen() {}, onData() {}, onEnd });
  });
  assert.equal(await streamed, "the connection was closed without a response");
});

test("an upload under repeated backpressure leaks no event listener", async () => {
  const url = await listening(
    createHttpServer((request, response) => {
      request.resume();
      request.on("end", () => response.writeHead(204).end());
    }),
  );
  const warnings: string[] = [];
  const note = ({ message }: Error) => void warnings.push(message);
  process.on("warning", note);
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let count = 0; count < 50; count++) yield new Uint8Array(1 << 20);
  }
  const request = { method: "POST", path: "/raft/snapshot", headers: {}, body: pieces(), timeoutMs: 20_000 } as const;
  assert.equal((await open().request(url, request)).status, 204);
  await new Promise((resolve) => setImmediate(resolve));
  process.removeListener("warning", note);
  assert.deepEqual(warnings, []);
});

test("a connection succeeds if its connect timeout is an odd number of milliseconds, as with --election-timeout=271", async () => {
  const url = await listening(createHttpServer((_request, response) => response.end()));
  const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_271 });
  endings.push(() => connector.close());
  const { status } = await connector.request(url, { ...small, timeoutMs: 60_000 });
  assert.equal(status, 200);
});

test("requests do not wait for the responses of a distant peer to earlier ones", async () => {
  const count = 40;
  const responses: { end(): void }[] = [];
  const url = await listening(
    createHttpServer((_request, response) => {
      if (responses.push(response) === count) for (const each of responses) each.end();
    }),
  );

  const connector = open();
  const request = { method: "POST", path: "/leases", headers: {}, body: new Uint8Array(0), timeoutMs: 10_000 } as const;
  const received = await Promise.all(Array.from({ length: count }, () => connector.request(url, request)));
  assert.ok(received.every(({ status }) => status === 200));
});
