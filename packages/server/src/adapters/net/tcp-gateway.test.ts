import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { test } from "node:test";
import { EndpointPool } from "../../features/discovery/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { FakeClock, SeededRandom } from "../../ports/testing/index.ts";
import { TcpGateway } from "./tcp-gateway.ts";

const retryDelayMs = 1_000;

/** Starts a fake member that echoes its input, prefixed with its name, once the client has half-closed. */
async function member(name: string, port = 0): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let said = "";
    socket.on("data", (bytes) => {
      said += bytes.toString();
    });
    socket.on("end", () => socket.end(`${name}: ${said}`));
  });
  server.listen(port, "127.0.0.1");
  await once(server, "listening");
  return server;
}

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

async function ask(address: string, text: string): Promise<string> {
  const [host, port] = address.split(":");
  const socket = connect({ host: host!, port: Number(port), allowHalfOpen: true });
  socket.end(text);
  let response = "";
  for await (const bytes of socket) response += bytes.toString();
  return response;
}

test("connections go to reachable members, and a member that recovers is used again", async (t) => {
  const first = await member("first");
  const second = await member("second");
  const ports = [portOf(first), portOf(second)];
  const clock = new FakeClock();
  const pool = new EndpointPool(
    ports.map((port) => ({ host: "127.0.0.1", port, priority: 0, weight: 0 })),
    { random: new SeededRandom(1) },
  );
  const where = { host: "127.0.0.1", port: 0 };
  const gateway = await TcpGateway.open({ where, pool, retryDelayMs, clock, log: silentLogger });
  t.after(() => gateway.close());
  assert.deepEqual([await ask(gateway.address, "a"), await ask(gateway.address, "b")], ["first: a", "second: b"]);

  first.close();
  await once(first, "close");
  assert.deepEqual([await ask(gateway.address, "c"), await ask(gateway.address, "d")], ["second: c", "second: d"]);

  const again = await member("again", ports[0]);
  t.after(() => [again, second].map((server) => server.close()));
  const isTried = once(again, "connection");
  clock.advance(retryDelayMs);
  await isTried;
  while (pool.silent.length > 0) await new Promise((resolve) => setImmediate(resolve));
  const responses = [await ask(gateway.address, "e"), await ask(gateway.address, "e")];
  assert.deepEqual(responses.sort(), ["again: e", "second: e"]);
});

test("a client is disconnected when no member is reachable", async (t) => {
  const gone = await member("gone");
  const port = portOf(gone);
  gone.close();
  await once(gone, "close");
  const pool = new EndpointPool([{ host: "127.0.0.1", port, priority: 0, weight: 0 }], { random: new SeededRandom(1) });
  const where = { host: "127.0.0.1", port: 0 };
  const gateway = await TcpGateway.open({ where, pool, retryDelayMs, clock: new FakeClock(), log: silentLogger });
  t.after(() => gateway.close());
  const response = await ask(gateway.address, "a").catch(() => "");
  assert.equal(response, "");
});
