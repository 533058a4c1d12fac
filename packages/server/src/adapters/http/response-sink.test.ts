import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ResponseSink } from "./response-sink.ts";

test("chunks of all sizes arrive unchanged and in order, also if the peer reads only after they were written", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const request = get({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, agent: false });
  const [, response] = (await once(server, "request")) as [IncomingMessage, ServerResponse];
  response.flushHeaders();
  const [body] = (await once(request, "response")) as [IncomingMessage];

  // Together the chunks exceed the kernel's buffers, so some wait in the socket while others of their size are written.
  const sizes = [1, 3999, 4001, 300_000, 300_000, 2 ** 20 - 13, 2 ** 20];
  const sink = new ResponseSink(response);
  const pieces: Uint8Array[] = [];
  for (let i = 0; i < 6 * sizes.length; i++) {
    const chunk = [Uint8Array.of(0xff), new Uint8Array(sizes[i % sizes.length]!).fill(i)];
    pieces.push(...chunk);
    sink.write(chunk);
    await setImmediate();
  }
  assert.ok(sink.queuedBytes > 0);
  response.end();

  assert.equal(Buffer.compare(await buffer(body), Buffer.concat(pieces)), 0);
});
