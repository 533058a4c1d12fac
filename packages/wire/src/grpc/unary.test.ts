import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { Link } from "../testing/index.ts";
import { type GrpcServer, Metadata, type UnaryCall, type UnaryResult } from "./index.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

/**
 * Starts a unary call, and returns an object whose `result` is set when the call ends. Asserts that it ends only once.
 */
function ask(
  link: Link,
  path: string,
  message = bytes(""),
  options = {},
): { result: UnaryResult | undefined; cancel(): void } {
  const asked: { result: UnaryResult | undefined; cancel(): void } = { result: undefined, cancel: () => call.cancel() };
  const call = link.client.unary(path, message, options, (result) => {
    assert.equal(asked.result, undefined, "a call was answered twice");
    asked.result = result;
  });
  return asked;
}

function told({ result }: { result: UnaryResult | undefined }): string {
  if (result === undefined) return "pending";
  return result.ok ? `ok ${new TextDecoder().decode(result.message)}` : `${result.code} ${result.message}`;
}

/** Returns a link to a server that collects `/t.T/Wait` calls in `calls`, so that the test can respond to them. */
function waiting(options: ConstructorParameters<typeof Link>[0] = {}): { link: Link; calls: UnaryCall[] } {
  const calls: UnaryCall[] = [];
  const link = new Link(options, (server) => server.unary("/t.T/Wait", (call) => calls.push(call)));
  return { link, calls };
}

function echo(server: GrpcServer): void {
  server.unary("/t.T/Echo", (call) => call.reply(call.message));
  server.unary("/t.T/EchoWith", (call) => {
    call.replyWith(call.message.length, (buffer, offset) => buffer.set(call.message, offset));
  });
}

describe("a unary call", () => {
  it("the request and the reply of a unary call arrive intact, however the transport splits the bytes", () => {
    const cuts = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 });
    const sizes = fc.array(fc.integer({ min: 0, max: 40_000 }), { minLength: 1, maxLength: 8 });
    fc.assert(
      fc.property(cuts, sizes, fc.constantFrom("/t.T/Echo", "/t.T/EchoWith"), (steps, lengths, path) => {
        let step = 0;
        const cut = (chunk: Uint8Array) => {
          const pieces: Uint8Array[] = [];
          for (let at = 0; at < chunk.length; ) {
            const size = steps[step++ % steps.length]! * (step % 3 === 0 ? 1 : 900);
            pieces.push(chunk.slice(at, at + size));
            at += size;
          }
          return pieces;
        };
        const link = new Link({ cut }, echo);
        const messages = lengths.map((length, index) => new Uint8Array(length).fill(index + 1));
        const asked = messages.map((message) => ask(link, path, message));
        link.settle();
        const replies = asked.map(({ result }) => (result?.ok ? result.message : undefined));
        assert.deepEqual(
          replies.map((reply) => reply && Buffer.from(reply)),
          messages.map((m) => Buffer.from(m)),
        );
      }),
      { numRuns: 40 },
    );
  });

  it("a reply that waits for the client's flow-control window is not overwritten by later replies", () => {
    const sizes = [300_000, 200_000, 2_000_000, 100_000];
    const client = { limits: { streamWindowSize: 65_535, connectionWindowSize: 65_535 } };
    const link = new Link({ client }, (server) => {
      server.unary("/t.T/Fill", (call) => {
        const n = call.message[0]!;
        call.replyWith(sizes[n]!, (buffer, offset) => buffer.fill(n + 1, offset, offset + sizes[n]!));
      });
    });
    const asked = sizes.map((_, n) => ask(link, "/t.T/Fill", Uint8Array.of(n)));
    link.settle();
    for (const [n, { result }] of asked.entries()) {
      const message = result?.ok ? result.message : bytes("");
      assert.equal(message.length, sizes[n]);
      assert.ok(message.every((byte) => byte === n + 1));
    }
  });

  it("the server uses one write for the replies to all requests that arrive in one chunk", () => {
    const link = new Link({}, echo);
    const asked = Array.from({ length: 100 }, (_, n) => ask(link, "/t.T/Echo", bytes(`m${n}`)));
    const before = link.serverEnd.writeCount;
    link.settle();
    assert.equal(link.serverEnd.writeCount, before + 1);
    assert.deepEqual(
      asked.map(told),
      Array.from({ length: 100 }, (_, n) => `ok m${n}`),
    );
  });

  it("the server uses one write for asynchronous replies that complete together", () => {
    const { link, calls } = waiting();
    const asked = [1, 2, 3].map(() => ask(link, "/t.T/Wait"));
    link.settle();
    const before = link.serverEnd.writeCount;
    for (const call of calls) call.reply(bytes("late"));
    link.settle();
    assert.equal(link.serverEnd.writeCount, before + 1);
    assert.deepEqual(asked.map(told), ["ok late", "ok late", "ok late"]);
  });

  it("fail() delivers the status code, message and trailers to the client", () => {
    const link = new Link({}, (server) => {
      server.unary("/t.T/Fail", (call) => {
        const metadata = Metadata.of([
          ["why", "because"],
          ["raw-bin", new Uint8Array([0, 255])],
        ]);
        call.fail({ code: 5, message: "weg: ä %", metadata });
      });
    });
    const asked = ask(link, "/t.T/Fail");
    link.settle();
    assert.equal(told(asked), "5 weg: ä %");
    assert.equal(asked.result?.trailers.get("why"), "because");
    assert.deepEqual(asked.result?.trailers.getBytes("raw-bin"), new Uint8Array([0, 255]));
  });

  it("a unary call exposes its metadata, peer and deadline to the handler", () => {
    const { link, calls } = waiting();
    const metadata = Metadata.of([
      ["token", "abc"],
      ["id-bin", new Uint8Array([1, 2, 3])],
    ]);
    ask(link, "/t.T/Wait", bytes(""), { metadata, timeoutMs: 500 });
    link.settle();
    const [call] = calls;
    assert.equal(call?.metadata.get("token"), "abc");
    assert.equal(call?.metadata.get(":authority"), "test");
    assert.deepEqual(call?.metadata.getBytes("id-bin"), new Uint8Array([1, 2, 3]));
    assert.equal(call?.deadlineMs, link.clock.nowMs() + 500);
    assert.equal(call?.peer.address, "127.0.0.1:2");
  });

  it("a unary call has no deadline unless the caller sets one", () => {
    const { link, calls } = waiting();
    ask(link, "/t.T/Wait");
    link.settle();
    assert.equal(calls[0]?.deadlineMs, undefined);
  });
});

describe("a unary call that does not succeed", () => {
  it("at its deadline, a call fails with DEADLINE_EXCEEDED on the client and is cancelled on the server", () => {
    const { link, calls } = waiting();
    let cancels = 0;
    const asked = ask(link, "/t.T/Wait", bytes(""), { timeoutMs: 200 });
    link.settle();
    calls[0]!.onCancel(() => cancels++);
    link.advance(150);
    assert.equal(told(asked), "pending");
    link.advance(100);
    assert.equal(told(asked), "4 context deadline exceeded");
    assert.deepEqual([calls[0]!.cancelled, cancels], [true, 1]);
  });

  it("when the client cancels a call, the handler is notified and its later response is discarded", () => {
    const { link, calls } = waiting();
    let cancels = 0;
    const asked = ask(link, "/t.T/Wait");
    link.settle();
    calls[0]!.onCancel(() => cancels++);
    asked.cancel();
    link.settle();
    assert.equal(told(asked), "1 context canceled");
    assert.deepEqual([calls[0]!.cancelled, cancels], [true, 1]);
    const before = link.serverEnd.writeCount;
    calls[0]!.reply(bytes("too late"));
    calls[0]!.fail({ code: 2, message: "too late" });
    link.settle();
    assert.equal(link.serverEnd.writeCount, before);
  });

  it("when the connection is lost, the server's call is cancelled and the client's calls fail with UNAVAILABLE", () => {
    const { link, calls } = waiting();
    const asked = ask(link, "/t.T/Wait");
    link.settle();
    link.serverEnd.destroy();
    assert.equal(calls[0]!.cancelled, true);
    assert.equal(told(asked), "14 error reading from server: the connection was closed");
    assert.equal(link.server.connectionCount, 0);
    const after = ask(link, "/t.T/Wait");
    assert.equal(told(after), "pending");
    link.settle();
    assert.match(told(after), /^14 /);
  });

  it("a call to an unknown method or service fails with UNIMPLEMENTED", () => {
    const link = new Link({}, echo);
    const asked = [ask(link, "/t.T/Nope"), ask(link, "/t.U/Echo"), ask(link, "/t.T/Echo", bytes("x"))];
    link.settle();
    assert.deepEqual(asked.map(told), ["12 unknown method Nope for service t.T", "12 unknown service t.U", "ok x"]);
  });

  it("a request larger than messageSizeMax fails with RESOURCE_EXHAUSTED", () => {
    const link = new Link({ server: { limits: { messageSizeMax: 100 } } }, echo);
    const asked = [ask(link, "/t.T/Echo", new Uint8Array(101)), ask(link, "/t.T/Echo", new Uint8Array(100))];
    link.settle();
    assert.equal(told(asked[0]!), "8 grpc: received message larger than max (101 vs. 100)");
    assert.equal(asked[1]!.result?.ok, true);
  });

  it("the client queues calls while the server's stream limit is reached, and a queued call can still time out", () => {
    const { link, calls } = waiting({ server: { limits: { streamCountMax: 2 } } });
    const asked = [1, 2, 3, 4].map(() => ask(link, "/t.T/Wait", bytes(""), { timeoutMs: 1000 }));
    link.settle();
    assert.equal(calls.length, 2);
    calls[0]!.reply(bytes("first"));
    link.settle();
    assert.equal(calls.length, 3);
    link.advance(1100);
    const late = "4 context deadline exceeded";
    assert.deepEqual(asked.map(told), ["ok first", late, late, late]);
  });
});

describe("a graceful drain", () => {
  it("drain() lets in-flight calls finish and accepts no new ones", async () => {
    const { link, calls } = waiting();
    const asked = ask(link, "/t.T/Wait");
    link.settle();
    const drained = link.server.drain(10_000);
    link.settle();
    const refused = ask(link, "/t.T/Wait");
    link.settle();
    assert.match(told(refused), /^14 /);
    assert.equal(told(asked), "pending");
    calls[0]!.reply(bytes("done"));
    link.settle();
    assert.equal(told(asked), "ok done");
    await drained;
    assert.equal(link.server.connectionCount, 0);
  });

  it("drain() ends at its timeout, and fails unfinished calls with UNAVAILABLE", async () => {
    const { link } = waiting();
    const asked = ask(link, "/t.T/Wait");
    link.settle();
    const drained = link.server.drain(1000);
    link.advance(1100);
    await drained;
    assert.match(told(asked), /^14 /);
  });
});

describe("a unique metadata entry", () => {
  it("arrives with the shared metadata and the timeout, as the shared metadata changes and whatever its size", () => {
    const { link, calls } = waiting();
    const sizes = [1, 2, 3_000, 5_000, 16_300, 20_000, 3];

    for (const token of sizes.map((size) => "~".repeat(size))) {
      const metadata = Metadata.of([["token", token]]).seal();
      for (const [at, timeoutMs] of [undefined, 500, undefined, 700, undefined].entries()) {
        const id = `${at}`.repeat(100);
        ask(link, "/t.T/Wait", bytes("x"), { metadata, timeoutMs, unique: ["id", id] });
        link.settle();

        const call = calls.pop()!;
        assert.deepEqual([call.metadata.get("token"), call.metadata.getAll("id")], [token, [id]]);
        assert.equal(call.deadlineMs !== undefined, timeoutMs !== undefined);
      }
    }
  });
});
