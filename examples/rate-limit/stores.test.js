// Runs two instances of each framework on one embedded server, and sends requests to them in turn.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import fastifyRateLimit from "@fastify/rate-limit";
import { EtcdServer } from "etcd-ts";
import express from "express";
import { rateLimit } from "express-rate-limit";
import fastify from "fastify";
import { etcdStore as expressStore } from "./express-store.js";
import { etcdStore as fastifyStore } from "./fastify-store.js";

const yearMs = 365 * 86_400_000;

async function startExpress(t, client) {
  const store = expressStore(client, "limits/");
  const app = express().use(rateLimit({ limit: 3, windowMs: yearMs, store }), (_, response) => response.end());
  const listener = app.listen(0, "127.0.0.1");
  t.after(() => listener.close());
  await once(listener, "listening");
  return `http://127.0.0.1:${listener.address().port}`;
}

async function startFastify(t, client) {
  const app = fastify();
  t.after(() => app.close());
  await app.register(fastifyRateLimit, { max: 3, timeWindow: yearMs, store: fastifyStore(client, "limits/") });
  app.get("/", async () => "");
  app.get("/login", { config: { rateLimit: { max: 1 } } }, async () => "");
  return await app.listen({ port: 0, host: "127.0.0.1" });
}

async function send(urls, path, count) {
  const seen = [];
  for (let at = 0; at < count; at++) {
    const response = await fetch(urls[at % 2] + path);
    await response.text();
    seen.push(`${response.status} ${response.headers.get("x-ratelimit-remaining")}`);
  }
  return seen;
}

for (const start of [startExpress, startFastify]) {
  test(`${start.name}: two instances share one limit`, async (t) => {
    const server = await EtcdServer.start();
    t.after(() => server.stop());
    const urls = [await start(t, server.client()), await start(t, server.client())];

    assert.deepEqual(await send(urls, "/", 5), ["200 2", "200 1", "200 0", "429 0", "429 0"]);
    if (start === startFastify) assert.deepEqual(await send(urls, "/login", 2), ["200 0", "429 0"]);
  });
}

test("the Express store gives a request back, and resets a key", async (t) => {
  const server = await EtcdServer.start();
  t.after(() => server.stop());
  const store = expressStore(server.client(), "limits/");
  store.init({ limit: 3, windowMs: yearMs });
  const hits = async () => (await store.increment("ann")).totalHits;

  assert.deepEqual([await hits(), await hits(), await store.decrement("ann"), await hits()], [1, 2, undefined, 2]);
  await store.resetKey("ann");
  assert.equal(await hits(), 1);
});
