import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Link } from "../testing/index.ts";
import type { CallEnd, ClientStream, StreamCall } from "./index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (message: Uint8Array) => new TextDecoder().decode(message);

interface Heard {
  messages: string[];
  sizeBytes: number;
  end: CallEnd | undefined;
  writableCount: number;
  stream: ClientStream;
}

function open(link: Link, path: string): Heard {
  const heard = { messages: [] as string[], sizeBytes: 0, end: undefined as CallEnd | undefined, writableCount: 0 };
  const stream = link.client.stream(
    path,
    {},
    {
      onMessage: (message) => {
        heard.sizeBytes += message.length;
        if (message.length < 100) heard.messages.push(text(message));
      },
      onEnd: (end) => {
        assert.equal(heard.end, undefined, "a stream ended twice");
        heard.end = end;
      },
      onWritable: () => heard.writableCount++,
    },
  );
  return Object.assign(heard, { stream });
}

function endOf(heard: Heard): number | undefined {
  return heard.end?.code;
}

function serving(options: ConstructorParameters<typeof Link>[0] = {}): { link: Link; calls: StreamCall[] } {
  const calls: StreamCall[] = [];
  const link = new Link(options, (server) => {
    server.stream("/t.T/Open", (call) => calls.push(call));
    server.stream("/t.T/Echo", (call) => {
      call.onMessage((message) => call.send(message));
      call.onHalfClose(() => call.end());
    });
    server.unary("/t.T/Ping", (call) => call.reply(call.message));
  });
  return { link, calls };
}

describe("a streaming call", () => {
  it("sendWith() sends small and multi-frame messages that a callback encodes, and returns false on backpressure", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    link.settle();
    const responses = [3, 300_000, 2_000_000, 5].map((size) =>
      calls[0]!.sendWith(size, (buffer, offset) => buffer.fill(0x61, offset, offset + size)),
    );
    assert.deepEqual([responses[0], responses[2]], [true, false]);
    calls[0]!.end();
    link.settle();
    assert.equal(heard.sizeBytes, 2_300_008);
    assert.deepEqual(heard.messages, ["aaa", "aaaaa"]);
    assert.equal(
      calls[0]!.sendWith(1, () => assert.fail("encoded for nobody")),
      false,
    );
  });

  it("a stream carries messages in both directions, and stays open until the client half-closes it", () => {
    const { link } = serving();
    const heard = open(link, "/t.T/Echo");
    for (const word of ["a", "", "ccc"]) heard.stream.send(bytes(word));
    link.settle();
    assert.deepEqual(heard.messages, ["a", "", "ccc"]);
    assert.equal(endOf(heard), undefined);
    heard.stream.halfClose();
    link.settle();
    assert.equal(endOf(heard), 0);
  });

  it("a stream still delivers the server's messages after the client's half-close", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    heard.stream.halfClose();
    link.settle();
    calls[0]!.send(bytes("one"));
    link.settle();
    calls[0]!.send(bytes("two"));
    calls[0]!.end();
    link.settle();
    assert.deepEqual(heard.messages, ["one", "two"]);
    assert.equal(endOf(heard), 0);
  });

  it("the client receives the server's error status, whether or not a message preceded it", () => {
    const { link, calls } = serving();
    const late = open(link, "/t.T/Open");
    const early = open(link, "/t.T/Open");
    link.settle();
    calls[0]!.send(bytes("m"));
    for (const call of calls) call.end({ code: 11, message: "compacted" });
    link.settle();
    assert.deepEqual(late.messages, ["m"]);
    assert.deepEqual([late.end?.code, late.end?.message], [11, "compacted"]);
    assert.deepEqual([early.end?.code, early.end?.message], [11, "compacted"]);
  });

  it("incoming messages and the half-close are buffered until the handler registers its callbacks", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    heard.stream.send(bytes("early"));
    heard.stream.halfClose();
    link.settle();
    const got: string[] = [];
    calls[0]!.onMessage((message) => got.push(text(message)));
    calls[0]!.onHalfClose(() => got.push("half close"));
    assert.deepEqual(got, ["early", "half close"]);
  });

  it("send() returns false at the high-water mark, and onWritable fires once when the buffer drains", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    link.settle();
    heard.stream.pauseReading();
    let sentCount = 0;
    while (calls[0]!.send(new Uint8Array(10_000)) && sentCount < 10_000) {
      sentCount++;
      if (sentCount % 10 === 0) link.settle();
    }
    link.settle();
    const sent = (sentCount + 1) * 10_000;
    assert.ok(sent < 1_300_000, `sent ${sent} bytes to a reader that had paused`);
    let writableCount = 0;
    calls[0]!.onWritable(() => writableCount++);
    heard.stream.resumeReading();
    link.settle();
    assert.deepEqual([writableCount, heard.sizeBytes], [1, sent]);
  });

  it("a stream whose handler has paused reading does not stall other calls on the connection", () => {
    const { link, calls } = serving();
    const slow = open(link, "/t.T/Open");
    link.settle();
    calls[0]!.pauseReading();
    calls[0]!.onMessage(() => {});
    for (let count = 0; count < 300 && slow.stream.send(new Uint8Array(10_000)); count++) link.settle();
    let answered = 0;
    for (let count = 0; count < 100; count++) {
      link.client.unary("/t.T/Ping", new Uint8Array(20_000), {}, (result) => {
        if (result.ok) answered++;
      });
      link.settle();
    }
    assert.equal(answered, 100);
  });

  it("a handler receives no messages after pauseReading(), and all of them after resumeReading()", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    link.settle();
    let received = 0;
    calls[0]!.onMessage((message) => {
      received += message.length;
    });
    calls[0]!.pauseReading();
    const total = 400;
    for (let count = 0; count < total; count++) heard.stream.send(new Uint8Array(10_000));
    heard.stream.halfClose();
    link.settle();
    assert.equal(received, 0);
    calls[0]!.resumeReading();
    link.settle();
    assert.equal(received, total * 10_000);
  });

  it("the handler is notified once when the client cancels the stream", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    link.settle();
    let cancels = 0;
    calls[0]!.onCancel(() => cancels++);
    heard.stream.cancel();
    link.settle();
    assert.deepEqual([heard.end?.code, calls[0]!.cancelled, cancels], [1, true, 1]);
    assert.equal(calls[0]!.send(bytes("x")), false);
  });
});

describe("sending on a streaming call", () => {
  it("large messages on two streams are delivered through small flow-control windows", () => {
    const { link, calls } = serving({ client: { limits: { streamWindowSize: 70_000 } } });
    const one = open(link, "/t.T/Open");
    const two = open(link, "/t.T/Open");
    link.settle();
    for (const call of calls) {
      call.send(new Uint8Array(1_000_000));
      call.end();
    }
    link.settle();
    assert.deepEqual([one.sizeBytes, two.sizeBytes, one.end?.code, two.end?.code], [1_000_000, 1_000_000, 0, 0]);
  });

  it("sendFramed() sends several length-prefixed messages at once, and returns false on backpressure", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    link.settle();
    const call = calls[0]!;
    assert.equal(call.sendFramed(Uint8Array.of(0, 0, 0, 0, 2, 97, 98, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 99), 3), true);
    link.settle();
    assert.deepEqual(heard.messages, ["ab", "", "c"]);
    const large = new Uint8Array(100_005);
    large.set([0, 0, 1, 0x86, 0xa0]);
    link.clientEnd.isPaused = true;
    let rounds = 1;
    while (call.sendFramed(large, 1)) rounds++;
    assert.ok(rounds > 1 && rounds < 20, `${rounds} before it was enough`);
    link.clientEnd.isPaused = false;
    link.settle();
    assert.equal(heard.sizeBytes, 3 + rounds * 100_000);
  });

  it("sendPiece() sends one message in pieces, and returns false as soon as a piece has to be queued", () => {
    const { link, calls } = serving({ client: { limits: { streamWindowSize: 100_000 } } });
    const heard = open(link, "/t.T/Open");
    link.settle();
    const call = calls[0]!;
    let sent = 0;
    const sendOn = () => {
      while (sent < 100 && ++sent && call.sendPiece(new Uint8Array(10_000)));
    };
    call.onWritable(sendOn);
    call.beginMessage(1_000_000);
    sendOn();
    assert.ok(sent <= 10, `${sent} pieces`);
    link.settle();
    call.send(bytes("next"));
    call.end();
    link.settle();
    assert.deepEqual([heard.sizeBytes, heard.messages, endOf(heard)], [1_000_004, ["next"], 0]);
  });

  it("end() in the middle of a message resets the stream, and the client receives INTERNAL", () => {
    const { link, calls } = serving();
    const heard = open(link, "/t.T/Open");
    link.settle();
    const call = calls[0]!;
    call.beginMessage(10);
    call.sendPiece(bytes("half"));
    call.end();
    link.settle();
    assert.deepEqual([heard.sizeBytes, endOf(heard), call.cancelled, call.sendPiece(bytes("x"))], [0, 13, true, false]);
  });

  it("after limitUnread(), small messages get backpressure while the client has a backlog, until it reads or a timeout passes", () => {
    const { link, calls } = serving({ client: { limits: { streamWindowSize: 100_000 } } });
    const heard = open(link, "/t.T/Open");
    link.settle();
    const call = calls[0]!;
    const small = new Uint8Array(1_005);
    small.set([0, 0, 0, 3, 0xe8]);
    const sendAll = () => {
      let sent = 0;
      while (call.sendFramed(small, 1) && sent < 1_000) sent++;
      return sent + 1;
    };
    let roomCount = 0;
    call.limitUnread();
    call.onWritable(() => roomCount++);
    heard.stream.pauseReading();
    const limited = sendAll();
    link.settle();
    assert.equal(limited, 50, "not half a window");
    link.advance(50);
    assert.equal(roomCount, 0);
    link.advance(100);
    assert.equal(roomCount, 1, "a reader that gives no window back is waited for without end");

    assert.equal(call.sendFramed(small, 1), false);
    heard.stream.resumeReading();
    link.settle();
    assert.equal(roomCount, 2);
    assert.equal(heard.sizeBytes, (limited + 1) * 1_000);

    heard.stream.pauseReading();
    const large = new Uint8Array(40_005);
    large.set([0, 0, 0, 0x9c, 0x40]);
    assert.equal(call.sendFramed(large, 1), true, "a large message needs no company");
  });

  it("after limitStalls(), a call is cancelled if the client stops reading, but not if the call is only idle", () => {
    const { link, calls } = serving({ server: { limits: { writeStallMs: Number.POSITIVE_INFINITY } } });
    const heard = open(link, "/t.T/Open");
    link.settle();
    const call = calls[0]!;
    call.limitStalls();
    link.advance(100_000);
    assert.equal(call.cancelled, false);
    link.clientEnd.isPaused = true;
    const fill = () => {
      while (call.send(new Uint8Array(50_000)));
    };
    call.onWritable(fill);
    fill();
    link.advance(100_000);
    assert.equal(call.cancelled, true);
    link.clientEnd.isPaused = false;
    link.settle();
    assert.equal(endOf(heard), 1);
  });
});
