/** Tests reading the streaming HTTP/1.1 responses that etcd-ts and Go etcd send to peers without TLS. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { after, test } from "node:test";
import fc from "fast-check";
import type { LinkHeaders, StreamEvents } from "../../ports/index.ts";
import { ChunkedReader } from "./chunked-reader.ts";
import { HttpPeerConnector } from "./http-peer-connector.ts";

const connector = new HttpPeerConnector({ tls: undefined, connectTimeoutMs: 5_000 });
after(() => connector.close());

interface Heard {
  readonly headers: LinkHeaders | undefined;
  readonly text: string;
  readonly end: Parameters<StreamEvents["onEnd"]>[0];
  /** The request received on each connection. */
  readonly questions: readonly string[];
}

/** Opens a stream to a server that responds to every request with `respond`. */
async function hear(respond: (socket: Socket) => void, silenceMs = 60_000): Promise<Heard> {
  const questions: string[] = [];
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", (bytes: Buffer) => {
      questions.push(bytes.toString());
      respond(socket);
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  let headers: LinkHeaders | undefined;
  let text = "";
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const end = await new Promise<Heard["end"]>((resolve) => {
    connector.openStream(
      url,
      { path: "/raft/stream/message/1", headers: { "X-Raft-To": "2", absent: undefined }, silenceMs },
      {
        onOpen: (found) => {
          headers = found;
        },
        onData: (chunk) => {
          text += Buffer.from(chunk).toString();
        },
        onEnd: resolve,
      },
    );
  });
  server.close();
  return { headers, text, end, questions };
}

const usual = "HTTP/1.1 200 OK\r\nX-Etcd-Cluster-Id:  7f \r\nTransfer-Encoding: chunked\r\n\r\n";

test("openStream() sends one request, and reads a chunked response to its end even if it arrives 7 bytes at a time", async () => {
  const whole = `${usual}5\r\nhello\r\nA;name=value\r\n, members!\r\n0\r\n\r\n`;
  const { headers, text, end, questions } = await hear((socket) => {
    socket.setNoDelay(true);
    const sendFrom = (at: number): void => {
      if (at < whole.length) socket.write(whole.slice(at, at + 7), () => setImmediate(sendFrom, at + 7));
    };
    sendFrom(0);
  });
  assert.equal(headers?.["x-etcd-cluster-id"], "7f");
  assert.equal(text, "hello, members!");
  assert.deepEqual(end, {});
  assert.equal(questions.length, 1);
  assert.match(
    questions[0]!,
    /^GET \/raft\/stream\/message\/1 HTTP\/1\.1\r\nHost: 127\.0\.0\.1:\d+\r\nX-Raft-To: 2\r\n\r\n$/,
  );
});

test("openStream() reports an error response with its status and body", async () => {
  const refusal = "HTTP/1.1 412 Precondition Failed\r\nContent-Length: 2\r\nConnection: close\r\n\r\nno";
  const { end, questions } = await hear((socket) => socket.end(refusal));
  assert.equal(questions.length, 1);
  assert.equal(end.refusal?.status, 412);
  assert.equal(Buffer.from(end.refusal?.body ?? []).toString(), "no");
});

test("openStream() reports an error response whose body is chunked", async () => {
  const refusal = "HTTP/1.1 410 Gone\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n4\r\ngone\r\n0\r\n\r\n";
  const { end } = await hear((socket) => socket.end(refusal));
  assert.equal(end.refusal?.status, 410);
  assert.equal(Buffer.from(end.refusal?.body ?? []).toString(), "gone");
});

test("a response with Content-Length instead of chunked encoding is read to its end", async () => {
  const { text, end } = await hear((socket) => socket.end("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"));
  assert.equal(text, "hello");
  assert.deepEqual(end, {});
});

for (const [what, answer, complaint] of [
  ["that is cut off", `${usual}5\r\nhel`, /ended unexpectedly/],
  ["that is malformed chunked encoding", `${usual}hello\r\n`, /malformed chunked encoding/],
  ["with a chunk without a size", `${usual}\r\nhello\r\n`, /invalid chunk size/],
  ["with bytes behind a chunk", `${usual}2\r\nhello\r\n`, /malformed chunked encoding/],
] as const)
  test(`a stream ${what} ends with an error`, async () => {
    const { end } = await hear((socket) => socket.end(answer));
    assert.match(end.error?.message ?? "", complaint);
  });

test("a stream ends with a read timeout if no data arrives for silenceMs", async () => {
  const { end } = await hear((socket) => void socket.write(usual), 50);
  assert.equal(end.error?.message, "read timeout");
});

test("ChunkedReader decodes chunks of any size, wherever the input is split", () => {
  const pieces = fc.array(fc.uint8Array({ minLength: 1, maxLength: 300 }), { maxLength: 20 });
  fc.assert(
    fc.property(pieces, fc.integer({ min: 1, max: 400 }), (chunks, cut) => {
      const framed = chunks.flatMap((chunk) => [
        Buffer.from(`${chunk.length.toString(16)}\r\n`),
        chunk,
        Buffer.from("\r\n"),
      ]);
      const bytes = Buffer.concat([...framed, Buffer.from("0\r\n\r\n")]);
      const reader = new ChunkedReader();
      const found: Uint8Array[] = [];
      for (let at = 0; at < bytes.length; at += cut) {
        assert.equal(reader.hasEnded, at > bytes.length - 3);
        reader.read(bytes.subarray(at, at + cut), (piece) => void found.push(piece));
      }
      assert.equal(reader.hasEnded, true);
      assert.deepEqual(Buffer.concat(found), Buffer.concat(chunks));
    }),
  );
});
