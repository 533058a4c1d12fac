import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { request } from "node:https";
import { type AddressInfo, connect as connectTcp } from "node:net";
import { after, before, describe, it } from "node:test";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { GrpcClient, GrpcServer, type UnaryResult } from "../grpc/index.ts";
import type { PeerInfo } from "../http2/index.ts";
import { connect, listen, NodeClock, type WireListener } from "./index.ts";
import { certificateOf } from "./node-byte-stream.ts";

const file = (name: string) => readFileSync(new URL(`../../src/adapters/testdata/${name}`, import.meta.url));
const ca = file("authority.crt");

describe("a TLS listener", () => {
  const clock = new NodeClock();
  const server = new GrpcServer({ clock });
  const http = createServer((_, response) => response.end("plain"));
  const peers: PeerInfo[] = [];
  let listener: WireListener;

  before(async () => {
    server.unary("/t.T/Who", (call) => {
      peers.push(call.peer);
      call.reply(call.message);
    });
    listener = await listen({
      host: "127.0.0.1",
      tls: { key: file("server.key"), cert: file("server.crt"), ca, requestCert: true, rejectUnauthorized: false },
      onHttp2: (stream) => server.accept(stream),
      onHttp1: (socket) => http.emit("connection", socket),
    });
  });

  after(async () => {
    server.close();
    http.closeAllConnections();
    await listener.close();
  });

  async function who(tls: object): Promise<UnaryResult> {
    const stream = await connect({ port: listener.port, tls: { ca, ...tls } });
    const client = new GrpcClient(stream, { clock, authority: "localhost", scheme: "https" });
    const result = await new Promise<UnaryResult>((resolve) => {
      client.unary("/t.T/Who", new Uint8Array(100_000), {}, resolve);
    });
    client.close();
    return result;
  }

  it("a TLS listener serves gRPC to a client that negotiates h2, and passes the client's certificate to the handler", async () => {
    const result = await who({ key: file("client.key"), cert: file("client.crt") });
    assert.equal(result.ok, true);
    assert.deepEqual(peers.at(-1)?.tls, {
      isVerified: true,
      certificate: {
        commonName: "test client",
        dnsNames: ["localhost", "client.test"],
        ipAddresses: ["127.0.0.1"],
        uris: ["test://client/x"],
      },
    });
  });

  it("a TLS listener with optional client certificates serves a client that has none, and marks it as unverified", async () => {
    assert.equal((await who({})).ok, true);
    assert.deepEqual(peers.at(-1)?.tls, { isVerified: false, certificate: undefined });
  });

  it("a TLS listener serves HTTP/1.1 on the same port as gRPC", async () => {
    const body = await new Promise((resolve, reject) => {
      request({ host: "127.0.0.1", port: listener.port, ca, agent: false }, (response) => {
        response.setEncoding("utf8").on("data", resolve);
      })
        .on("error", reject)
        .end();
    });
    assert.equal(body, "plain");
  });

  it("a TLS listener detects the protocol from the first bytes if the client does not use ALPN", async () => {
    const socket = connectTls({ host: "127.0.0.1", port: listener.port, ca });
    socket.write("GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    const head = await new Promise<string>((resolve) => socket.once("data", (chunk) => resolve(String(chunk))));
    assert.match(head, /^HTTP\/1\.1 200/);
    socket.destroy();
  });

  it("a TLS listener disconnects a client that does not finish the handshake, or that sends nothing after the handshake", async (t) => {
    const failures: string[] = [];
    const impatient = await listen({
      host: "127.0.0.1",
      tls: { key: file("server.key"), cert: file("server.crt") },
      onHttp2: (stream) => server.accept(stream),
      onHttp1: (socket) => http.emit("connection", socket),
      onHandshakeError: (error) => failures.push(error.message),
      handshakeDeadlineMs: 500,
    });
    t.after(() => impatient.close());

    const silent = connectTcp({ host: "127.0.0.1", port: impatient.port });
    await new Promise((resolve) => silent.once("close", resolve).resume());
    assert.equal(failures.length, 1);

    const mute = connectTls({ host: "127.0.0.1", port: impatient.port, ca }).on("error", () => {});
    await new Promise((resolve) => mute.once("close", resolve).resume());
  });
});

describe("certificateOf()", () => {
  it("certificateOf() skips a SAN of an unknown type, and still reads the SANs after it", () => {
    assert.deepEqual(certificateOf("x", "URI:a:1, X400Name:<unsupported>, URI:b:2").uris, ["a:1", "b:2"]);
  });

  it("certificateOf() does not split a quoted SAN at a comma inside the quotes", () => {
    const found = certificateOf("x", 'DNS:a.test, URI:"http://b/, DNS:evil.test", IP Address:10.0.0.1');
    assert.deepEqual(found.dnsNames, ["a.test"]);
    assert.deepEqual(found.uris, ["http://b/, DNS:evil.test"]);
    assert.deepEqual(found.ipAddresses, ["10.0.0.1"]);
  });
});

describe("connecting over TLS", () => {
  it("connect() refuses a server that does not select h2 by ALPN only if requiresAlpn is set", async (t) => {
    const server = createTlsServer({ key: file("server.key"), cert: file("server.crt") }, (socket) => {
      socket.on("error", () => {}).resume();
    });
    t.after(() => server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const target = { port: (server.address() as AddressInfo).port, tls: { ca } };
    const refused = connect({ ...target, requiresAlpn: true }).then((stream) => stream.destroy());
    await assert.rejects(refused, /the server selected no protocol by ALPN instead of h2/);
    const stream = await connect(target);
    const { alpnProtocol } = stream;
    stream.destroy();
    assert.equal(alpnProtocol, false);
  });
});
