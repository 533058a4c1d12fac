import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { describe, it } from "node:test";
import { listen, NodeClock } from "../adapters/index.ts";
import { GrpcServer } from "../grpc/index.ts";
import type { HttpService } from "../http/index.ts";
import type { ByteStream } from "../http2/index.ts";

describe("node:http2 (nghttp2) as client", () => {
  it("the server decodes nghttp2's Huffman coding of every visible or non-ASCII byte in a header value", async () => {
    const server = new GrpcServer({ clock: new NodeClock() });
    const names: string[] = [];
    server.unary("/t.T/Headers", (call) => {
      const values = names.map((name) => call.metadata.get(name));
      call.reply(Buffer.from(JSON.stringify(values)));
    });
    const listener = await listen({ host: "127.0.0.1", onHttp2: (s) => server.accept(s), onHttp1: (s) => s.destroy() });
    const session = connect(`http://${listener.address}`);
    // Surround each octet with letters that have five-bit codes, so that Huffman coding is shorter and nghttp2 uses it.
    const values: Record<string, string> = {};
    for (let octet = 0x21; octet < 0x100; octet++) {
      if (octet === 0x7f) continue;
      names.push(`octet-${octet}`);
      values[`octet-${octet}`] = `aeiostaeiost${String.fromCharCode(octet)}aeiost`;
    }
    const stream = session.request({
      ":method": "POST",
      ":path": "/t.T/Headers",
      "content-type": "application/grpc",
      te: "trailers",
      ...values,
    });
    stream.end(Buffer.alloc(5));
    const chunks: Buffer[] = [];
    for await (const chunk of stream) chunks.push(chunk as Buffer);
    session.destroy();
    server.close();
    await listener.close();
    assert.deepEqual(JSON.parse(Buffer.concat(chunks).subarray(5).toString()), Object.values(values));
  });

  it("60 concurrent large POST requests from node:http2 all succeed, although together they exceed assemblySizeMax", async () => {
    const limits = { assemblySizeMax: 1024 * 1024, connectionWindowSizeMax: 1024 * 1024 };
    const server = new GrpcServer({ clock: new NodeClock(), limits });
    const service: HttpService = {
      bodySizeMax: 400_000,
      serve: (exchange) => exchange.begin(exchange.body.length === 300_000 ? 200 : 400, [], true),
    };
    const onHttp2 = (stream: ByteStream) => server.accept(stream, service);
    const listener = await listen({ host: "127.0.0.1", onHttp2, onHttp1: (s) => s.destroy() });
    const session = connect(`http://${listener.address}`, { maxSessionMemory: 100 });
    const body = Buffer.alloc(300_000);
    const post = async (_: unknown, index: number) => {
      const length = index % 2 === 0 ? {} : { "content-length": body.length };
      const stream = session.request({ ":method": "POST", ":path": "/", ...length }).end(body);
      const [headers] = await once(stream, "response");
      return (headers as Record<string, unknown>)[":status"];
    };
    try {
      assert.deepEqual(new Set(await Promise.all(Array.from({ length: 60 }, post))), new Set([200]));
    } finally {
      session.destroy();
      server.close();
      await listener.close();
    }
  });
});
