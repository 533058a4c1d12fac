import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { DirectWriter, readDirectly, writeToStream } from "./direct-socket.ts";

const file = (name: string) => readFileSync(new URL(`../../src/adapters/testdata/${name}`, import.meta.url));
/** A payload that is larger than the kernel's socket buffers. */
const much = Buffer.alloc(32 * 1024 * 1024, "a text of a length that divides nothing..");

/** Returns both ends of a new connection; `ours` is the server's end. */
async function connected(t: TestContext, kind: string): Promise<{ ours: Socket; theirs: Socket }> {
  const isTls = kind === "TLS";
  const server = isTls ? createTlsServer({ key: file("server.key"), cert: file("server.crt") }) : createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const where = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const theirs = isTls ? connectTls({ ...where, ca: file("authority.crt") }) : connect(where);
  const [ours] = (await once(server, isTls ? "secureConnection" : "connection")) as [Socket];
  server.close();
  t.after(() => {
    for (const end of [ours, theirs]) end.on("error", () => {}).destroy();
  });
  return { ours, theirs };
}

/**
 * Collects the socket's data in `chunks` with `readDirectly`. The returned `next()` resolves when another chunk
 * arrives.
 */
function reading(socket: Socket) {
  const chunks: Uint8Array[] = [];
  readDirectly(socket, (chunk) => {
    chunks.push(chunk);
    socket.emit("chunk");
    return !socket.isPaused();
  });
  return { chunks, next: () => once(socket, "chunk") };
}

for (const kind of ["TCP", "TLS"]) {
  test(`${kind}: unshifted data is read first, the rest bypasses the stream, and no chunk is overwritten`, async (t) => {
    const { ours, theirs } = await connected(t, kind);
    const sent = [Buffer.from("put back")];
    ours.unshift(sent[0]);
    const { chunks, next } = reading(ours);
    await next();
    let streamed = 0;
    ours.on("data", () => streamed++);
    for (const size of [1, 4_096, 4_095, 1, 4_097, 300, 3_000_000]) {
      sent.push(much.subarray(sent.length, sent.length + size));
      theirs.write(sent.at(-1)!);
      await next();
    }
    theirs.end();
    await once(ours, "end");
    assert.ok(Buffer.concat(chunks).equals(Buffer.concat(sent)));
    assert.equal(streamed, 0, "this release of Node builds its sockets in another way");
  });

  test(`${kind}: a paused socket reads nothing, and reads the pending data when it is resumed`, async (t) => {
    const { ours, theirs } = await connected(t, kind);
    const { chunks, next } = reading(ours);
    theirs.write("a");
    await next();
    ours.once("chunk", () => ours.pause());
    theirs.write("b");
    await next();
    await new Promise((written) => theirs.write("c", written));
    // A round trip makes the event loop poll both sockets.
    ours.write("?");
    await once(theirs, "data");
    assert.equal(String(Buffer.concat(chunks)), "ab");
    ours.resume();
    await next();
    assert.equal(String(Buffer.concat(chunks)), "abc");
  });

  for (const pieceBytes of [1_000, much.length / 2]) {
    test(`${kind}: writes of ${pieceBytes} bytes keep their order when the kernel's buffer is full`, async (t) => {
      const { ours, theirs } = await connected(t, kind);
      const writer = new DirectWriter(ours);
      const heard = theirs.toArray();
      let waits = 0;
      for (let at = 0; at < much.length; at += pieceBytes) {
        if (writer.write(much.subarray(at, at + pieceBytes))) continue;
        waits++;
        await once(ours, "drain");
      }
      ours.end();
      assert.ok(Buffer.concat(await heard).equals(much));
      assert.ok(waits > 0);
    });
  }
}

test("DirectWriter sends a small write without going through the socket's stream", async (t) => {
  const { ours, theirs } = await connected(t, "TCP");
  assert.equal(new DirectWriter(ours).write(Buffer.from("word")), true);
  assert.equal(String(await once(theirs, "data")), "word");
  assert.equal(ours.bytesWritten, 0);
});

test("a write to a reset connection makes the socket emit EPIPE or ECONNRESET", async (t) => {
  const { ours, theirs } = await connected(t, "TCP");
  const writer = new DirectWriter(ours);
  theirs.resetAndDestroy();
  writer.write(much);
  const [error] = await once(ours, "error");
  assert.match(error.code, /^(EPIPE|ECONNRESET)$/);
});

test("nothing is written to a closed socket, whose descriptor may have been reused", async (t) => {
  const closed = await connected(t, "TCP");
  const stale = new DirectWriter(closed.ours);
  await Promise.all([closed.ours, closed.theirs].map((end) => once(end.destroy(), "close")));
  const { ours, theirs } = await connected(t, "TCP");
  stale.write(Buffer.from("stale"));
  const heard = await Promise.all([ours, theirs].map((end) => end.end("own").toArray()));
  assert.deepEqual(heard.map(String), ["own", "own"]);
});

test("a socket whose handle lacks the expected internals is read and written through the stream", async (t) => {
  const { ours, theirs } = await connected(t, "TCP");
  const { _handle: handle } = ours as unknown as { _handle: object };
  Object.defineProperties(handle, { fd: { value: undefined }, useUserBuffer: { value: undefined } });
  const { chunks, next } = reading(ours);
  let streamed = 0;
  ours.on("data", () => streamed++);
  for (const text of ["a", "b", "c"]) {
    theirs.write(text);
    await next();
  }
  assert.deepEqual([String(Buffer.concat(chunks)), streamed], ["abc", 3]);
  new DirectWriter(ours).write(Buffer.from("word"));
  assert.equal(String(await once(theirs, "data")), "word");
  assert.equal(ours.bytesWritten, 4);
});

test("a small chunk that is queued behind an unfinished write is copied, so that it does not retain its large backing buffer", async (t) => {
  const { ours } = await connected(t, "TCP");
  const write = t.mock.method(ours, "write");

  writeToStream(ours, much);
  writeToStream(ours, new Uint8Array(64 * 1024).subarray(0, 100));

  const queued = write.mock.calls[1]?.arguments[0] as Uint8Array;
  assert.equal(queued.buffer.byteLength, 100);
});
