import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RawLink, requestFields } from "../testing/index.ts";
import { ErrorCode, FrameType, type WireLimits } from "./index.ts";

const none = new Uint8Array(0);
const to = (path: string) => requestFields.map(([name, value]) => [name, name === ":path" ? path : value] as const);

/** Repeats an attack until the server closes the connection; returns the number of repetitions. */
function until(link: RawLink, countMax: number, attack: (count: number) => void): number {
  for (let count = 1; count <= countMax; count++) {
    attack(count);
    if (count % 50 === 0) link.settle();
    if (link.server.connectionCount === 0) return count;
  }
  link.settle();
  return link.server.connectionCount === 0 ? countMax : Number.POSITIVE_INFINITY;
}

function assertCalmed(link: RawLink, debug: string): void {
  assert.deepEqual(link.peer.goAway, { code: ErrorCode.enhanceYourCalm, debug });
  assert.equal(link.server.connectionCount, 0);
}

const idle = "too many frames without work";

describe("frame floods", () => {
  const budget: Partial<WireLimits> = { idleFrameBurst: 1000, idleFramesPerSecond: 10 };
  const floods: [string, string, (link: RawLink, count: number) => void][] = [
    ["SETTINGS", idle, (link) => link.peer.settings([[4, 65535]])],
    ["SETTINGS acknowledgements", idle, (link) => link.peer.frame(FrameType.settings, 1, 0, none)],
    ["PRIORITY", idle, (link) => link.peer.frame(FrameType.priority, 0, 5, new Uint8Array(5))],
    ["unknown frames", idle, (link) => link.peer.frame(0xee, 0, 0, none)],
    ["WINDOW_UPDATE", idle, (link) => link.peer.number(FrameType.windowUpdate, 0, 1)],
    [
      "RST_STREAM on streams that ended",
      idle,
      (link, count) => {
        if (count === 1) {
          link.peer.headers(1);
          link.peer.message(1, none);
        }
        link.peer.number(FrameType.rstStream, 1, 8);
      },
    ],
    [
      "empty DATA",
      idle,
      (link, count) => {
        if (count === 1) link.peer.headers(1, to("/t.T/Open"));
        link.peer.frame(FrameType.data, 0, 1, none);
      },
    ],
    [
      "DATA on a stream that ended",
      idle,
      (link, count) => {
        if (count === 1) {
          link.peer.headers(1, to("/t.T/Open"));
          link.peer.number(FrameType.rstStream, 1, 8);
        }
        link.peer.frame(FrameType.data, 0, 1, new Uint8Array(1));
      },
    ],
    ["PING acknowledgements", idle, (link) => link.peer.frame(FrameType.ping, 1, 0, new Uint8Array(8))],
    ["PING", "too_many_pings", (link) => link.peer.frame(FrameType.ping, 0, 0, new Uint8Array(8))],
    [
      "empty CONTINUATION",
      "too many CONTINUATION frames",
      (link, count) => {
        if (count === 1) link.peer.frame(FrameType.headers, 0, 1, none);
        link.peer.frame(FrameType.continuation, 0, 1, none);
      },
    ],
    [
      "large CONTINUATION",
      "too many CONTINUATION frames",
      (link, count) => {
        if (count === 1) link.peer.frame(FrameType.headers, 0, 1, none);
        link.peer.frame(FrameType.continuation, 0, 1, new Uint8Array(16384));
      },
    ],
    ["streams over the limit", idle, (link, count) => link.peer.headers(2 * count - 1, to("/t.T/Wait"))],
    ["GOAWAY", idle, (link) => link.peer.frame(FrameType.goAway, 0, 0, new Uint8Array(8))],
  ];
  for (const [name, debug, attack] of floods) {
    it(`a flood of ${name} closes the connection with ENHANCE_YOUR_CALM`, () => {
      const link = RawLink.greeted({ ...budget, streamCountMax: 10 });
      assert.ok(until(link, 2000, (count) => attack(link, count)) <= 2000);
      assertCalmed(link, debug);
    });
  }

  it("a rapid reset attack (CVE-2023-44487) closes the connection with ENHANCE_YOUR_CALM", () => {
    const link = RawLink.greeted({ resetBurst: 100, resetsPerSecond: 1 });
    const count = until(link, 1000, (n) => {
      link.peer.headers(2 * n - 1, to("/t.T/Wait"));
      link.peer.message(2 * n - 1, new Uint8Array(1));
      link.peer.number(FrameType.rstStream, 2 * n - 1, 8);
    });
    assert.ok(count <= 150, `${count} streams were reset`);
    assertCalmed(link, "too many streams were reset");
    assert.ok(link.waiting.length > 0 && link.waiting.every((call) => call.cancelled));
  });

  it("a MadeYouReset attack (CVE-2025-8671) closes the connection with ENHANCE_YOUR_CALM", () => {
    const link = RawLink.greeted({ resetBurst: 100, resetsPerSecond: 1 });
    const count = until(link, 1000, (n) => {
      link.peer.headers(2 * n - 1, to("/t.T/Wait"));
      link.peer.number(FrameType.windowUpdate, 2 * n - 1, 0);
    });
    assert.ok(count <= 150, `${count} streams were reset`);
    assertCalmed(link, "too many streams were reset");
  });

  it("a flood of malformed requests closes the connection", () => {
    const link = RawLink.greeted({ resetBurst: 100, resetsPerSecond: 1 });
    const count = until(link, 1000, (n) => link.peer.headers(2 * n - 1, [["a", "b"]]));
    assert.ok(count <= 150, `${count} requests were refused`);
  });
});

describe("legitimate traffic that resembles a flood", () => {
  it("a client that makes 5,000 calls with ordinary window updates and cancellations stays connected", () => {
    const link = RawLink.greeted({ idleFrameBurst: 100, idleFramesPerSecond: 1, resetBurst: 100, resetsPerSecond: 33 });
    for (let count = 1; count <= 5000; count++) {
      const id = 2 * count - 1;
      const isCancelled = count % 3 === 0;
      link.peer.headers(id, isCancelled ? to("/t.T/Wait") : requestFields);
      link.peer.message(id, none);
      if (isCancelled) link.peer.number(FrameType.rstStream, id, 8);
      link.peer.number(FrameType.windowUpdate, 0, 5);
      if (count % 50 === 0) link.advance(1000);
    }
    assert.deepEqual([link.peer.goAway], [undefined]);
  });

  it("cancelling a stream that has already received a response does not count toward the reset limit", () => {
    const link = RawLink.greeted({ resetBurst: 10, resetsPerSecond: 0 });
    for (let id = 1; id < 2000; id += 2) {
      link.peer.headers(id, to("/t.T/Open"));
      link.peer.message(id, none, false);
      link.settle();
      link.open.pop()!.send(none);
      link.settle();
      link.peer.number(FrameType.rstStream, id, 8);
    }
    link.settle();
    assert.deepEqual([link.peer.goAway, link.server.connectionCount], [undefined, 1]);
  });

  it("the default limits let a client cancel 1,000 unused streams per second, and then 8,000 calls at once", () => {
    const link = RawLink.greeted();
    let id = 1;
    for (let second = 0; second < 20; second++) {
      for (let count = 0; count < 1000; count++, id += 2) {
        link.peer.headers(id, to("/t.T/Open"));
        link.peer.number(FrameType.rstStream, id, 8);
      }
      link.advance(1000);
    }
    const firstId = id;
    for (let count = 0; count < 8000; count++, id += 2) {
      link.peer.headers(id, to("/t.T/Wait"));
      link.peer.message(id, none);
    }
    link.settle();
    for (let given = firstId; given < id; given += 2) link.peer.number(FrameType.rstStream, given, 8);
    link.settle();
    assert.deepEqual([link.peer.goAway, link.waiting.length], [undefined, 8000]);
    assert.ok(link.waiting.every((call) => call.cancelled));
  });

  it("a client that pings every five seconds while a call is open stays connected, and every ping is acknowledged", () => {
    const link = RawLink.greeted();
    link.peer.headers(1, to("/t.T/Wait"));
    for (let count = 0; count < 20; count++) {
      link.advance(5001);
      link.peer.frame(FrameType.ping, 0, 0, new Uint8Array(8));
      link.settle();
    }
    assert.deepEqual([link.peer.goAway], [undefined]);
    assert.equal(link.peer.frames.filter(({ type, flags }) => type === FrameType.ping && flags === 1).length, 20);
  });

  it("a client that pings after every response from the server stays connected", () => {
    const link = RawLink.greeted();
    for (let count = 0; count < 50; count++) {
      link.peer.headers(2 * count + 1);
      link.peer.message(2 * count + 1, none);
      link.settle();
      link.peer.frame(FrameType.ping, 0, 0, new Uint8Array(8));
      link.settle();
    }
    assert.deepEqual([link.peer.goAway], [undefined]);
  });
});

describe("bandwidth estimation by the peer", () => {
  it("a peer that sends a ping and a window update after each of 500 calls stays connected", () => {
    const link = RawLink.greeted({ idleFrameBurst: 100, idleFramesPerSecond: 0 });
    for (let count = 0; count < 500; count++) {
      link.peer.headers(2 * count + 1);
      link.peer.message(2 * count + 1, none);
      link.settle();
      link.peer.frame(FrameType.ping, 0, 0, new Uint8Array(8));
      link.peer.frame(FrameType.windowUpdate, 0, 0, Uint8Array.of(0, 0, 0, 64));
      link.settle();
    }
    assert.deepEqual([link.peer.goAway], [undefined]);
  });
});

describe("memory limits", () => {
  it("an HPACK bomb, which references one large table entry repeatedly, resets only its own stream", () => {
    const link = RawLink.greeted();
    link.peer.headers(1, [...requestFields, ["bomb", "x".repeat(3900)]]);
    link.peer.message(1, none);
    const bomb = new Uint8Array(16000).fill(0x80 | 62);
    link.peer.frame(FrameType.headers, 5, 3, bomb);
    link.peer.headers(5);
    link.peer.message(5, none);
    link.settle();
    assert.deepEqual(link.peer.resets(3), [ErrorCode.frameSizeError]);
    assert.equal(link.peer.dataSize(5), 5);
  });

  it("a header table size above the announced maximum closes the connection with COMPRESSION_ERROR", () => {
    const link = RawLink.greeted();
    link.peer.frame(FrameType.headers, 5, 1, new Uint8Array([0x3f, 0xe2, 0x1f]));
    link.settle();
    assert.equal(link.peer.goAway?.code, ErrorCode.compressionError);
  });

  it("a header table size update after the first field of a block closes the connection with COMPRESSION_ERROR", () => {
    const link = RawLink.greeted();
    link.peer.frame(
      FrameType.headers,
      5,
      1,
      new Uint8Array([...link.peer.block(requestFields), 0x20, 0x3f, 0xe1, 0x1f]),
    );
    link.settle();
    assert.equal(link.peer.goAway?.code, ErrorCode.compressionError);
  });

  it("if a peer ignores flow control and sends too many unfinished messages, its calls fail with RESOURCE_EXHAUSTED", () => {
    const link = RawLink.greeted({ assemblySizeMax: 1024 * 1024, connectionWindowSizeMax: 1024 * 1024 });
    for (let stream = 0; stream < 250; stream++) {
      link.peer.headers(2 * stream + 1);
      link.peer.frame(FrameType.data, 0, 2 * stream + 1, new Uint8Array([0, 0, 0x1f, 0, 0, ...new Uint8Array(16000)]));
      link.settle();
    }
    const failed = link.peer.sections().filter(({ fields }) => fields["grpc-status"] === "8");
    assert.ok(failed.length >= 30, `${failed.length} calls were ended`);
    assert.deepEqual([link.peer.goAway], [undefined]);
  });

  it("a flood of empty messages to a handler that is not reading fails the call with RESOURCE_EXHAUSTED", () => {
    const link = RawLink.greeted();
    link.peer.headers(1, to("/t.T/Open"));
    for (let count = 0; count < 6; count++) link.peer.frame(FrameType.data, 0, 1, new Uint8Array(16_380));
    link.settle();
    assert.equal(link.peer.sections().at(-1)?.fields["grpc-status"], "8");
  });

  it("the server stops reading from a peer that never reads, and closes the connection after a minute", () => {
    const link = RawLink.greeted({ connectionWindowSize: 8 * 1024 * 1024 }, [[4, 2 ** 30]]);
    link.peer.number(FrameType.windowUpdate, 0, 2 ** 30);
    link.settle();
    const message = new Uint8Array(10_000);
    for (let count = 0; count < 200; count++) {
      link.peer.headers(2 * count + 1);
      link.peer.message(2 * count + 1, message);
      // Deliver the peer's writes to the server, but not the server's responses to the peer.
      link.peerEnd.deliver();
    }
    assert.equal(link.serverEnd.isPaused, true);
    assert.ok(link.serverEnd.queuedBytes < 600_000, `${link.serverEnd.queuedBytes} bytes wait`);
    link.clock.advance(59_000);
    assert.equal(link.server.connectionCount, 1);
    link.clock.advance(2_000);
    assert.equal(link.server.connectionCount, 0);
  });

  it("a stream is cancelled if its handler ignores backpressure and queues more than sendQueueSizeMax", () => {
    const link = RawLink.greeted({ sendQueueSizeMax: 100_000 }, [[4, 0]]);
    link.peer.headers(1, to("/t.T/Open"));
    link.settle();
    for (let count = 0; count < 100; count++) link.open[0]!.send(new Uint8Array(10_000));
    assert.equal(link.open[0]!.cancelled, true);
  });
});

describe("timeouts", () => {
  it("a connection that sends nothing is closed after 10 s", () => {
    const link = new RawLink();
    link.advance(9_900);
    assert.equal(link.server.connectionCount, 1);
    link.advance(200);
    assertCalmed(link, "handshake took too long");
  });

  it("a connection is closed if its preface arrives at one byte per second", () => {
    const link = new RawLink();
    for (const char of "PRI * HTTP/2") {
      link.peer.bytes(new TextEncoder().encode(char));
      link.advance(1000);
    }
    assert.equal(link.server.connectionCount, 0);
  });

  it("a connection is closed if a header block is still incomplete after 10 s", () => {
    const link = RawLink.greeted();
    link.peer.frame(FrameType.headers, 0, 1, link.peer.block(requestFields));
    link.advance(5_000);
    link.peer.frame(FrameType.continuation, 0, 1, none);
    link.advance(5_100);
    assertCalmed(link, "headers took too long");
  });

  it("a connection is closed if a frame is still incomplete after 30 s, even if bytes keep arriving", () => {
    const link = RawLink.greeted();
    link.peer.headers(1);
    link.peer.bytes(new Uint8Array([0, 0x40, 0, 0, 0, 0, 0, 0, 1]));
    for (let count = 0; count < 31; count++) {
      link.peer.bytes(new Uint8Array(1));
      link.advance(1000);
    }
    assertCalmed(link, "frame took too long");
  });

  it("a unary call whose request message never arrives is reset after 120 s", () => {
    const link = RawLink.greeted();
    link.peer.headers(1);
    link.advance(120_100);
    assert.deepEqual(link.peer.resets(1), [ErrorCode.cancel]);
  });

  it("a reply that is blocked by flow control resumes if the window opens, and is reset if it stays closed for 60 s", () => {
    const link = RawLink.greeted({}, [[4, 3]]);
    link.peer.headers(1);
    link.peer.message(1, new Uint8Array(100));
    link.settle();
    assert.equal(link.peer.dataSize(1), 3);
    link.peer.settings([[4, 65535]]);
    link.settle();
    assert.equal(link.peer.dataSize(1), 105);
    link.peer.settings([[4, 0]]);
    link.peer.headers(3);
    link.peer.message(3, new Uint8Array(100));
    link.advance(61_000);
    assert.deepEqual(link.peer.resets(3), [ErrorCode.cancel]);
  });

  it("a reply is reset if the peer opens its flow-control window by only one byte per second", () => {
    const link = RawLink.greeted({}, [[4, 1]]);
    link.peer.headers(1);
    link.peer.message(1, new Uint8Array(1000));
    for (let count = 0; count < 62; count++) {
      link.peer.number(FrameType.windowUpdate, 1, 1);
      link.advance(1000);
    }
    assert.deepEqual(link.peer.resets(1), [ErrorCode.cancel]);
    assert.ok(link.peer.dataSize(1) < 100);
  });

  it("a silent peer is pinged after two hours, and is disconnected 20 s later", () => {
    const link = RawLink.greeted();
    link.advance(7_200_100);
    assert.equal(link.peer.frames.filter(({ type, flags }) => type === FrameType.ping && flags === 0).length, 1);
    assert.equal(link.server.connectionCount, 1);
    link.advance(20_100);
    assert.equal(link.server.connectionCount, 0);
  });

  it("a peer that acknowledges keepalive pings stays connected", () => {
    const link = RawLink.greeted();
    for (let count = 0; count < 3; count++) {
      link.advance(7_200_100);
      link.peer.frame(FrameType.ping, 1, 0, new Uint8Array(8));
      link.settle();
    }
    link.advance(30_000);
    assert.equal(link.server.connectionCount, 1);
  });

  it("a connection is closed with GOAWAY once it has had no open call for idleTimeoutMs", () => {
    const link = RawLink.greeted({ idleTimeoutMs: 60_000 });
    link.peer.headers(1, to("/t.T/Wait"));
    link.peer.message(1, none);
    link.advance(90_000);
    assert.deepEqual([link.peer.goAway], [undefined]);
    link.waiting[0]!.reply(none);
    link.settle();
    link.advance(61_000);
    assert.equal(link.peer.goAway?.code, ErrorCode.noError);
    link.advance(20_100);
    assert.equal(link.server.connectionCount, 0);
  });

  it("a quiet connection with an open stream is still open after an hour", () => {
    const link = RawLink.greeted();
    link.peer.headers(1, to("/t.T/Open"));
    link.advance(3_600_000);
    assert.deepEqual([link.server.connectionCount, link.open[0]!.cancelled], [1, false]);
  });

  it("the transport is destroyed one second after the server closes the connection for a protocol error", () => {
    const link = RawLink.greeted();
    link.peer.frame(FrameType.ping, 0, 1, none);
    link.settle();
    assert.equal(link.serverEnd.isDestroyed, false);
    link.advance(1100);
    assert.deepEqual([link.serverEnd.isDestroyed, link.clock.timerCount], [true, 0]);
  });

  it("the transport of a peer that half-closes and then never reads is destroyed after writeStallMs", () => {
    const link = RawLink.greeted({ writeStallMs: 5_000 });
    link.peer.headers(1);
    link.peer.message(1, new Uint8Array(10_000));
    link.peerEnd.end();
    // Deliver the peer's writes to the server, but not the server's responses to the peer.
    link.peerEnd.deliver();
    assert.deepEqual([link.server.connectionCount, link.serverEnd.isDestroyed], [0, false]);
    link.clock.advance(4_900);
    assert.equal(link.serverEnd.isDestroyed, false);
    link.clock.advance(200);
    assert.deepEqual([link.serverEnd.isDestroyed, link.clock.timerCount], [true, 0]);
  });
});
