import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HeaderField } from "../hpack/index.ts";
import { ErrorCode, FrameType, type WireLimits } from "../http2/index.ts";
import { RawLink } from "../testing/index.ts";
import type { HttpExchange } from "./index.ts";

const page = [
  [":method", "GET"],
  [":scheme", "http"],
  [":path", "/health?a=b"],
  [":authority", "m1:2379"],
] as const;
const post = [[":method", "POST"], ...page.slice(1)] as const;
const type = { field: new HeaderField("content-type", "text/plain"), repeats: false };

/** Connects a raw-frame client to a server, which collects its HTTP requests in `asked`. */
function start(limits: Partial<WireLimits> = {}, settings: readonly (readonly [number, number])[] = []) {
  const asked: HttpExchange[] = [];
  const link = RawLink.greeted(limits, settings, { bodySizeMax: 100, serve: (exchange) => asked.push(exchange) });
  return Object.assign(link, { asked });
}

const textOf = (exchange: HttpExchange | undefined) =>
  exchange?.body === "too large" ? exchange.body : new TextDecoder().decode(exchange?.body);

describe("a non-gRPC request", () => {
  it("a non-gRPC request reaches the handler with its headers, and can share a connection with gRPC calls", () => {
    const link = start();
    link.peer.headers(1, [...page, ["cookie", "a=1"], ["cookie", "b=2"], ["x", " 1 "], ["x", "2"]], true);
    link.peer.headers(3);
    link.peer.message(3, new Uint8Array(2));
    link.settle();
    const [exchange] = link.asked;
    const { method, target, headers } = exchange!.head;
    assert.deepEqual([method, target], ["GET", "/health?a=b"]);
    assert.deepEqual({ ...headers }, { host: "m1:2379", cookie: "a=1; b=2", x: "1, 2" });
    exchange!.begin(200, [type], false);
    exchange!.end(new Uint8Array(3));
    link.settle();
    assert.deepEqual([link.peer.dataSize(1), link.peer.dataSize(3)], [3, 7]);
    const response = link.peer.sections().find(({ id }) => id === 1);
    assert.deepEqual(response?.fields, { ":status": "200", "content-type": "text/plain" });
    const last = link.peer.frames.filter(({ id }) => id === 1).at(-1);
    assert.deepEqual([last?.type, last?.flags], [FrameType.data, 1]);
  });

  it("a request reaches the handler only after the last DATA frame, with its body reassembled", () => {
    const link = start();
    link.peer.headers(1, [...post, ["content-length", "6"]]);
    for (const part of ["ab", "cd", "ef"]) link.peer.frame(FrameType.data, 0, 1, new TextEncoder().encode(part));
    link.settle();
    assert.equal(link.asked.length, 0);
    link.peer.frame(FrameType.data, 1, 1, new Uint8Array(0));
    link.settle();
    assert.equal(textOf(link.asked[0]), "abcdef");
  });

  it("a request whose body size differs from its content-length is reset with PROTOCOL_ERROR", () => {
    const link = start();
    link.peer.headers(1, [...post, ["content-length", "2"]]);
    link.peer.frame(FrameType.data, 1, 1, new Uint8Array(3));
    link.settle();
    assert.deepEqual([link.asked.length, link.peer.resets(1)], [0, [ErrorCode.protocolError]]);
  });

  for (const [name, length] of [
    ["announced", "101"],
    ["sent", undefined],
  ] as const)
    it(`once an oversized body is ${name}, the handler sees "too large" and can respond before the body ends`, () => {
      const link = start();
      link.peer.headers(1, length === undefined ? post : [...post, ["content-length", length]]);
      if (length === undefined) link.peer.frame(FrameType.data, 0, 1, new Uint8Array(101));
      link.settle();
      assert.equal(textOf(link.asked[0]), "too large");
      link.asked[0]!.begin(413, [type], true);
      link.settle();
      assert.deepEqual(link.peer.resets(1), [ErrorCode.noError]);
      link.peer.frame(FrameType.data, 1, 1, new Uint8Array(101));
      link.settle();
      assert.deepEqual([link.asked.length, link.peer.goAway], [1, undefined]);
    });

  it("a request with expect: 100-continue gets a 100 Continue response", () => {
    const link = start();
    link.peer.headers(1, [...post, ["expect", "100-continue"]]);
    link.settle();
    assert.deepEqual(
      link.peer.sections().map(({ fields }) => fields),
      [{ ":status": "100" }],
    );
  });

  for (const path of ["health", "/a b", "/a\n"])
    it(`a request with the path ${JSON.stringify(path)} is reset with PROTOCOL_ERROR`, () => {
      const link = start();
      link.peer.headers(1, [...page.filter(([name]) => name !== ":path"), [":path", path]], true);
      link.settle();
      assert.deepEqual([link.asked.length, link.peer.resets(1)], [0, [ErrorCode.protocolError]]);
    });

  it("a client that has sent a non-gRPC request is exempt from gRPC's minimum ping interval", () => {
    const link = start();
    link.peer.headers(1, page, true);
    link.settle();
    link.asked[0]!.begin(200, [type], true);
    for (let count = 0; count < 100; count++) {
      link.peer.frame(FrameType.ping, 0, 0, new Uint8Array(8));
      link.advance(100);
    }
    assert.equal(link.peer.goAway, undefined);
  });

  it("a request is reset with REFUSED_STREAM when the handler calls refuse()", () => {
    const link = start();
    link.peer.headers(1, page, true);
    link.settle();
    link.asked[0]!.refuse();
    link.settle();
    assert.deepEqual(link.peer.resets(1), [ErrorCode.refusedStream]);
  });

  it("a request whose body does not arrive within requestDeadlineMs is reset with CANCEL", () => {
    const link = start({ requestDeadlineMs: 1000 });
    link.peer.headers(1, post);
    link.advance(2000);
    assert.deepEqual([link.asked.length, link.peer.resets(1)], [0, [ErrorCode.cancel]]);
  });

  it("a request is reset with ENHANCE_YOUR_CALM when the connection's unfinished bodies far exceed assemblySizeMax", () => {
    const limits = { assemblySizeMax: 100_000, connectionWindowSize: 65_535, connectionWindowSizeMax: 65_535 };
    const link = RawLink.greeted(limits, [], { bodySizeMax: 50_000, serve: () => {} });
    for (let id = 1; id < 40; id += 2) {
      link.peer.headers(id, post);
      link.peer.frame(FrameType.data, 0, id, new Uint8Array(16_000));
      link.settle();
    }
    assert.deepEqual([link.peer.resets(1), link.peer.resets(39)], [[], [ErrorCode.enhanceYourCalm]]);
  });
});

describe("the response to a non-gRPC request", () => {
  /** Sets SETTINGS_INITIAL_WINDOW_SIZE, the initial window of a stream, to 10 bytes. */
  const smallWindow = [[4, 10]] as const;

  it("a response body is sent only as far as the client's flow-control window allows, and write() signals backpressure", () => {
    const link = start({ sendHighWaterSize: 20 }, smallWindow);
    link.peer.headers(1, page, true);
    link.settle();
    const [exchange] = link.asked;
    let roomCount = 0;
    exchange!.onWritable(() => roomCount++);
    exchange!.begin(200, [type], false);
    assert.deepEqual([exchange!.write(new Uint8Array(15)), exchange!.write(new Uint8Array(15))], [true, false]);
    link.settle();
    assert.deepEqual([link.peer.dataSize(1), roomCount], [10, 0]);
    link.peer.number(FrameType.windowUpdate, 1, 100);
    link.settle();
    assert.deepEqual([link.peer.dataSize(1), roomCount], [30, 1]);
    exchange!.end();
    link.settle();
    assert.equal(link.peer.frames.at(-1)?.flags, 1);
  });

  it("a response is reset, and its handler is notified, when the client reads nothing for sendStallMs", () => {
    const link = start({ sendStallMs: 1000 }, smallWindow);
    link.peer.headers(1, page, true);
    link.settle();
    const [exchange] = link.asked;
    let isTold = false;
    exchange!.onCancel(() => {
      isTold = true;
    });
    exchange!.begin(200, [type], false);
    exchange!.write(new Uint8Array(11));
    link.advance(2000);
    assert.deepEqual([link.peer.resets(1), isTold, exchange!.cancelled], [[ErrorCode.cancel], true, true]);
  });

  it("an open response does not time out while no data is queued, and is cancelled when the client resets the stream", () => {
    const link = start({ sendStallMs: 1000, requestDeadlineMs: 1000 });
    link.peer.headers(1, page, true);
    link.settle();
    const [exchange] = link.asked;
    exchange!.begin(200, [type], false);
    exchange!.write(new Uint8Array(11));
    link.advance(100_000);
    assert.deepEqual([link.peer.resets(1), exchange!.cancelled], [[], false]);
    link.peer.number(FrameType.rstStream, 1, ErrorCode.cancel);
    link.settle();
    assert.equal(exchange!.cancelled, true);
    exchange!.end(new Uint8Array(1));
    link.settle();
    assert.equal(link.peer.dataSize(1), 11);
  });
});

describe("a body that is a stream of messages", () => {
  /** Starts a request whose messages are lines. */
  function open(headers: readonly (readonly [string, string])[] = []) {
    const asked: HttpExchange[] = [];
    const boundaryFor = () => (piece: Uint8Array) => piece.lastIndexOf(10) + 1;
    const service = { bodySizeMax: 100, boundaryFor, serve: (exchange: HttpExchange) => asked.push(exchange) };
    const link = RawLink.greeted({ requestDeadlineMs: 1_000 }, [], service);
    link.peer.headers(1, [...post, ...headers]);

    const send = (text: string, flags = 0) => {
      link.peer.frame(FrameType.data, flags, 1, new TextEncoder().encode(text));
      link.settle();
    };
    const read = async () => new TextDecoder().decode(await asked[0]!.read!());
    return { link, asked, send, read };
  }

  it("a request is served with its first message, and the others follow in order, up to an unfinished one", async () => {
    const { asked, send, read } = open();
    for (const text of ["a", "b\nc", "d\n", "e\nf"]) send(text);
    send("", 1);
    assert.deepEqual([textOf(asked[0]), await read(), await read(), await read()], ["ab\n", "cd\n", "e\n", "f"]);
    assert.equal(await asked[0]!.read!(), undefined);
  });

  it("a body with a content-length is served message by message, and the size limit applies to each", async () => {
    const { asked, send, read } = open([["content-length", "1000"]]);
    send("a\n");
    send("b\n");
    assert.deepEqual([textOf(asked[0]), await read()], ["a\n", "b\n"]);

    const oversized = open([["content-length", "1000"]]);
    oversized.send("a".repeat(101));
    assert.equal(oversized.asked[0]!.body, "too large");
  });

  it("the deadline applies to an unfinished message, and not to the pause between two", async () => {
    const { link, send, read } = open();
    send("a\n");
    const reading = read();
    link.clock.advance(5_000);
    send("b");
    assert.deepEqual(link.peer.resets(1), []);

    link.clock.advance(2_000);
    link.settle();
    assert.deepEqual([link.peer.resets(1), await reading], [[ErrorCode.cancel], ""]);
  });
});
