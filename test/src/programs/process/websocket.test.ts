/** Tests the JSON gateway over WebSocket, with a real member. Where Node allows it, the member has I/O threads. */
import assert from "node:assert/strict";
import { on, once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { type ClientOptions, WebSocket } from "ws";
import { bin, enableAuth, eventually, ProcessCluster, ServerProcess } from "../../harness/index.ts";

const launch = { binary: bin("etcd"), env: { ETCD_IO_THREADS: "1" } };
let server: ServerProcess;

before(async () => {
  server = await ServerProcess.start(launch);
});
after(() => server.stop());

type OpenOptions = ClientOptions & { readonly base?: string; readonly protocols?: string[] };

async function open(path: string, { base = `ws://${server.endpoint}/v3`, protocols, ...options }: OpenOptions = {}) {
  const socket = new WebSocket(`${base}/${path}?encoding=utf8`, protocols, options);
  const messages = on(socket, "message", { signal: AbortSignal.timeout(60_000) });
  const closed = new Promise<number>((resolve) => socket.once("close", resolve));
  await once(socket, "open");

  const next = async () => JSON.parse(String((await messages.next()).value[0]));
  const ask = (message: object) => {
    socket.send(JSON.stringify(message));
    return next();
  };
  return { socket, closed, next, ask };
}

async function call(path: string, message: object, options?: OpenOptions) {
  return (await open(path, options)).ask(message);
}

test("a client can create watches, receive their events and cancel them over one WebSocket", async () => {
  const { ask, next, socket } = await open("watch");
  await ask({ create_request: { key: "first" } });
  socket.send("\n");
  await ask({ create_request: { key: "second" } });

  await call("kv/put", { key: "second", value: "é\n" });

  assert.equal((await next()).result.events[0].kv.value, "é\n");
  assert.equal((await ask({ cancel_request: { watch_id: 1 } })).result.canceled, true);
  socket.close();
});

test("each of 2,000 lease keep-alives sent in a burst gets its own response", async () => {
  await call("lease/grant", { ID: 7, TTL: 600 });
  const { socket, next } = await open("lease/keepalive", { base: `ws://${server.endpoint}/v3beta` });

  for (let n = 0; n < 2_000; n++) socket.send('{"ID":7}\n');
  for (let n = 0; n < 2_000; n++) assert.equal((await next()).result.TTL, "600");
  socket.close();
});

test("a large unary response arrives as one frame, and the socket then closes with code 1000", async () => {
  for (let n = 0; n < 6; n++) await call("kv/put", { key: `large/${n}`, value: "é".repeat(500_000) });
  const { ask, closed } = await open("kv/range", { maxFragments: 1 } as OpenOptions);

  assert.equal((await ask({ key: "large/", range_end: "large0" })).kvs.length, 6);
  assert.equal(await closed, 1000);
});

test("malformed JSON gets an error, an oversized message closes the socket with code 1009, and an unknown path gets 404", async () => {
  const malformed = await open("watch");
  malformed.socket.send("{");
  assert.match((await malformed.next()).message, /not JSON/);

  const oversized = await open("kv/put");
  oversized.socket.send("x".repeat(3_000_000));
  assert.equal(await oversized.closed, 1009);

  await assert.rejects(open("nothing"), /404/);
});

test("a client that disconnects stops waiting for a lock", async () => {
  const untilKeys = (count: string) =>
    eventually(
      `${count} lock keys`,
      async () => (await call("kv/range", { key: "l/", range_end: "l0" })).count === count || undefined,
    );
  for (const ID of [11, 12]) await call("lease/grant", { ID, TTL: 600 });
  await call("lock/lock", { name: "l", lease: 11 });

  const { socket } = await open("lock/lock");
  for (let n = 0; n < 3; n++) socket.send('{"name":"l","lease":12}');
  await untilKeys("2");

  socket.close();
  await untilKeys("1");
});

test("a foreign Origin is refused with 403, and a foreign Host (DNS rebinding) with 421", async () => {
  for (const origin of ["https://other.example", "http://127.0.0.1.other.example", "null"])
    await assert.rejects(open("watch", { origin }), /403/, origin);

  await assert.rejects(open("watch", { origin: "http://other.example", headers: { host: "other.example" } }), /421/);
});

test("a POST with an Upgrade: h2c header is served as an ordinary request, including its body", async () => {
  const headers = { connection: "Upgrade", upgrade: "h2c" };
  const post = request(`http://${server.endpoint}/v3/kv/put`, { method: "POST", headers, agent: false });

  const [response] = await once(post.end('{"key":"YQ=="}'), "response");
  assert.match(await text(response), /"revision"/);
});

test("over TLS, only the server's own origin and those of --cors may open a WebSocket, and a shutdown ends a watch with an error", async (t) => {
  const secure = await ServerProcess.start({ ...launch, isSecure: true, flags: ["--cors=https://app.example"] });
  t.after(() => secure.stop());
  const options = { base: `wss://${secure.endpoint}/v3`, rejectUnauthorized: false };

  await assert.rejects(open("watch", { ...options, origin: "http://localhost:1" }), /403/);
  const watch = await open("watch", { ...options, origin: "https://app.example" });
  await watch.ask({ create_request: { key: "a" } });
  const idle = await open("watch", { ...options, origin: `https://${secure.endpoint}` });

  assert.equal((await secure.stop()).code, 0);
  assert.equal((await watch.next()).error.code, 14);
  await idle.closed;
});

test("the token is read from the subprotocols, the Authorization header, or a cookie of the same site", async (t) => {
  const cluster = await ProcessCluster.start(1, { flags: ["--cors=*", "--bcrypt-cost=4"] });
  t.after(() => cluster.stop());
  const token = await enableAuth(cluster, "root-secret");
  const base = `ws://${cluster.members[0]!.process!.endpoint}/v3`;
  const errorWith = async (options: OpenOptions) => (await call("kv/range", { key: "a" }, { base, ...options })).error;
  const cookie = `theme=dark; token=${token}`;

  assert.equal(await errorWith({ protocols: ["Bearer", token] }), undefined);
  assert.equal(await errorWith({ headers: { authorization: token } }), undefined);
  assert.equal(await errorWith({ headers: { cookie } }), undefined);

  assert.match(await errorWith({}), /user name is empty/);
  assert.match(await errorWith({ protocols: ["Bearer", "wrong.1"] }), /invalid auth token/);
  assert.match(await errorWith({ headers: { cookie }, origin: "https://other.example" }), /user name is empty/);
});
