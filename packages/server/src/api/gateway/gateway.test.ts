import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { silentObserver, type WireObserver } from "@etcd-ts/wire";
import { FakeHost } from "../../features/testing/index.ts";
import { type HttpRequest, type HttpResponse, silentLogger } from "../../ports/index.ts";
import { registerV3 } from "../v3/index.ts";
import { createGateway, type GatewayParts, gatewayOf34 } from "./index.ts";
import { WholeLines } from "./whole-lines.ts";

/** Starts a single member on fake I/O, and returns helpers that send requests to its JSON gateway. */
async function fixture(parts: Pick<GatewayParts, "dialect"> = {}) {
  const host = new FakeHost();
  const member = await host.start();
  const calls = registerV3({ unary() {}, stream() {} }, { member, log: silentLogger });
  const ended: string[] = [];
  const responseSizes: number[] = [];
  const onCallHandled: WireObserver["onCallHandled"] = (path, code, { answerBytes }) => {
    ended.push(`${path} ${code}`);
    responseSizes.push(answerBytes);
  };
  const observed = { observer: { ...silentObserver, onCallHandled }, clock: host.clock };
  const wholeLines = new WholeLines({ lineBytesMax: 2 ** 25, totalBytesMax: 2 ** 25 });
  const gateway = createGateway({ calls, log: silentLogger, observed, wholeLines, ...parts });
  const post = async (target: string, body: string, signal = new AbortController().signal): Promise<HttpResponse> => {
    const [path = "", query = ""] = target.split("?");
    const request: HttpRequest = {
      method: "POST",
      path,
      query,
      headers: {},
      tls: undefined,
      remoteAddress: "127.0.0.1:1",
      signal,
      body: new TextEncoder().encode(body),
    };
    const pending = Promise.resolve(gateway(request));
    let isOver = false;
    void pending.then(() => {
      isOver = true;
    });
    await host.until(() => isOver);
    const response = await pending;
    assert.ok(response !== undefined, `${path} is no method`);
    return response;
  };
  const json = async (target: string, body: object) => {
    const response = await post(target, JSON.stringify(body));
    assert.ok(response.body instanceof Uint8Array || typeof response.body === "string");
    const text = typeof response.body === "string" ? response.body : new TextDecoder().decode(response.body);
    return { status: response.status, body: JSON.parse(text) };
  };
  return { host, calls, gateway, post, json, ended, responseSizes };
}

test("keys are written and read as base64, and with encoding=utf8 as text", async () => {
  const { json } = await fixture();
  assert.equal((await json("/v3/kv/put", { key: "YQ==", value: "w7w=" })).status, 200);
  const plain = await json("/v3/kv/range?encoding=utf8", { key: "a" });
  assert.equal(plain.body.kvs[0].value, "ü");
  await json("/v3/kv/put?encoding=utf8", { key: "b", value: { base64: "/w==" } });
  assert.deepEqual((await json("/v3/kv/range?encoding=utf8", { key: "b" })).body.kvs[0].value, { base64: "/w==" });
  assert.equal((await json("/v3beta/kv/range", { key: "Yg==" })).body.kvs[0].value, "/w==");
});

test("gateway calls are reported to the metrics observer with their gRPC method and status code", async () => {
  const { json, ended } = await fixture();
  await json("/v3/kv/put", { key: "YQ==", value: "w7w=" });
  await json("/v3/kv/put", { key: "YQ==", lease: "777" });
  assert.deepEqual(ended, ["/etcdserverpb.KV/Put 0", "/etcdserverpb.KV/Put 5"]);
});

test("the observer gets the size of a range response that is streamed", async () => {
  const { host, json, post, responseSizes } = await fixture();
  const value = "x".repeat(1_000_000);
  for (const key of ["a", "b", "c", "d"]) await json("/v3/kv/put?encoding=utf8", { key, value });

  const { body } = await post("/v3/kv/range?encoding=utf8", JSON.stringify({ key: "a", range_end: "z" }));
  assert.ok(typeof body !== "string" && !(body instanceof Uint8Array));
  await Promise.all([buffer(body), host.until(() => responseSizes.length === 5)]);

  assert.equal(Math.floor(responseSizes[4]! / value.length), 4);
});

test("a gateway error response has the gRPC message and code in its body, and the matching HTTP status", async () => {
  const { json } = await fixture();
  assert.deepEqual(await json("/v3/kv/put", { key: "YQ==", lease: "777" }), {
    status: 404,
    body: {
      error: "etcdserver: requested lease not found",
      message: "etcdserver: requested lease not found",
      code: 5,
    },
  });
  const { status, body } = await json("/v3/kv/put", { key: "YQ Yg" });
  assert.deepEqual([status, body.code], [400, 3]);
});

test("a watch sends one line per message until its client disconnects", async () => {
  const { host, post, json } = await fixture();
  const gone = new AbortController();
  const { body } = await post(
    "/v3/watch",
    '{"create_request":{"key":"YQ=="}}{"create_request":{"key":"Yg=="}}',
    gone.signal,
  );
  const seen: string[] = [];
  const reading = (async () => {
    for await (const piece of body as AsyncIterable<Uint8Array>) seen.push(new TextDecoder().decode(piece));
  })();
  const lines = () => seen.join("").split("\n").slice(0, -1);
  await host.until(() => lines().length === 2);
  await json("/v3/kv/put", { key: "Yg==", value: "MQ==" });
  await host.until(() => lines().length === 3);
  const [first, second, third] = lines().map((line) => JSON.parse(line).result);
  assert.deepEqual([first.created, second.watch_id, third.events[0].kv.key], [true, "1", "Yg=="]);
  gone.abort();
  await host.pass(10);
  await reading;
  assert.equal(lines().length, 3);
});

test("a stream message is one chunk, even with a value of 600 kB, because clients treat a chunk as a message", async () => {
  const { host, post, json } = await fixture();
  const gone = new AbortController();
  const { body } = await post("/v3/watch", '{"create_request":{"key":"YQ=="}}', gone.signal);
  const seen: { result: { events?: { kv: { value: string } }[] } }[] = [];
  const reading = (async () => {
    for await (const piece of body as AsyncIterable<Uint8Array>) seen.push(JSON.parse(new TextDecoder().decode(piece)));
  })();
  await host.until(() => seen.length === 1);
  const value = "QUJD".repeat(200_000);
  await json("/v3/kv/put", { key: "YQ==", value });
  await host.until(() => seen.length === 2);
  assert.equal(seen[1]?.result.events?.[0]?.kv.value, value);
  gone.abort();
  await host.pass(10);
  await reading;
});

test("the watch response for a very large revision is a single JSON line in one chunk", async () => {
  const { host, post, json } = await fixture();
  const values = Array.from({ length: 50 }, (_, i) => String(i % 10).repeat(100_000));
  for (const [i, value] of values.entries()) await json("/v3/kv/put?encoding=utf8", { key: `a${100 + i}`, value });
  const gone = new AbortController();
  const request = '{"create_request":{"key":"a","range_end":"b","prev_kv":true}}';
  const { body } = await post("/v3/watch?encoding=utf8", request, gone.signal);
  const seen: string[] = [];
  const reading = (async () => {
    for await (const piece of body as AsyncIterable<Uint8Array>) seen.push(new TextDecoder().decode(piece));
  })();
  await json("/v3/kv/deleterange?encoding=utf8", { key: "a", range_end: "b" });
  await json("/v3/kv/put?encoding=utf8", { key: "a", value: "next" });
  await host.until(() => seen.at(-1)?.includes("next") === true);
  const [, deletes, put] = seen.map((line) => JSON.parse(line).result);
  assert.deepEqual(
    deletes.events.map((event: { prev_kv: { value: string } }) => event.prev_kv.value),
    values,
  );
  assert.deepEqual([deletes.header.revision, deletes.events[0].type, put.header.revision], ["52", "DELETE", "53"]);
  gone.abort();
  await host.pass(10);
  await reading;
});

test("a LeaseKeepAlive call with one request sends one response, and then ends the stream", async () => {
  const { host, post, json } = await fixture();
  await json("/v3/lease/grant", { ID: "7", TTL: 60 });
  const { body } = await post("/v3/lease/keepalive", '{"ID":7}');
  let text = "";
  let isOver = false;
  void (async () => {
    for await (const piece of body as AsyncIterable<Uint8Array>) text += new TextDecoder().decode(piece);
    isOver = true;
  })();
  await host.until(() => isOver);
  assert.equal(JSON.parse(text).result.TTL, "60");
});

test("the gateway does not handle an unknown path, and returns 405 for GET", async () => {
  const { gateway } = await fixture();
  const ask = (method: string, path: string) => gateway({ method, path } as HttpRequest);
  assert.equal(ask("POST", "/v3/kv/nope"), undefined);
  assert.equal(((await ask("GET", "/v3/kv/range")) as HttpResponse).status, 405);
});

test("a stream serves the requests before the first malformed one, and returns 400 if the very first is malformed", async () => {
  const { host, post } = await fixture();
  const respond = async (body: string) => {
    const { status, body: pieces } = await post("/v3/lease/keepalive", body);
    let text = "";
    let isOver = false;
    void (async () => {
      for await (const piece of pieces as AsyncIterable<Uint8Array>) text += new TextDecoder().decode(piece);
      isOver = true;
    })();
    await host.until(() => isOver);
    return { status, lines: text.split("\n").length - 1 };
  };
  assert.deepEqual(await respond('{"ID":7}{"ID":8}x{"ID":9}'), { status: 200, lines: 2 });
  assert.deepEqual(await respond(""), { status: 200, lines: 0 });
  assert.equal((await post("/v3/lease/keepalive", "x")).status, 400);
});

test("the gateway in the 3.4 dialect serves only the paths of etcd 3.4, and returns its error messages and codes", async () => {
  const { gateway, json, post } = await fixture({ dialect: gatewayOf34 });
  for (const path of ["/v3/auth/status", "/v3/maintenance/downgrade", "/v3beta/maintenance/hashkv"])
    assert.equal(gateway({ method: "POST", path } as HttpRequest), undefined);
  const text = "json: cannot unmarshal number into Go value of type []uint8";
  assert.deepEqual(await json("/v3/kv/put", { key: 1 }), {
    status: 400,
    body: { error: text, message: text, code: 3 },
  });
  assert.deepEqual((await json("/v3/watch", { create_request: { key: 1 } })).body, {
    error: text,
    message: text,
    code: 2,
  });
  assert.equal((await post("/v3/watch", "x")).status, 500);
  assert.equal((await json("/v3/kv/put?encoding=utf8", { key: "a" })).status, 200);
});

test("the gateway reports that the client of a write has disconnected, so that the write is not retried", async (t) => {
  const { calls, post } = await fixture();
  const call = t.mock.method(calls, "call");
  const client = new AbortController();

  await post("/v3/kv/put", '{"key":"YQ=="}', client.signal);
  client.abort();

  assert.equal(call.mock.calls[0]?.arguments[2]?.peer.gateway?.hasLeft?.(), true);
});
