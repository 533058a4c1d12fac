/** Tests the proxy's optional flags, against a fake member that lags behind its leader. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "@etcd-ts/client";
import { RangeRequest, RangeResponse, ResponseHeader, services } from "@etcd-ts/proto";
import { startProxy } from "./proxy-process.ts";

const prefixBytes = 5;

async function respondToRange(stream: ServerHttp2Stream, revisions: { local: number; leader: number }): Promise<void> {
  const frame = await buffer(stream.iterator({ destroyOnReturn: false }));
  const revision = RangeRequest.decode(frame.subarray(prefixBytes)).serializable ? revisions.local : revisions.leader;
  const message = RangeResponse.encode(RangeResponse.create({ header: ResponseHeader.create({ revision }) }));

  stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
}

async function startMember(t: TestContext) {
  const revisions = { local: 5, leader: 9 };
  const member = createServer().on("stream", (stream) => void respondToRange(stream, revisions));
  await once(member.listen(0, "127.0.0.1"), "listening");
  t.after(() => member.close());

  return { member, revisions, endpoint: `127.0.0.1:${(member.address() as AddressInfo).port}` };
}

async function setUp(t: TestContext, flags: readonly string[]) {
  const { revisions, endpoint } = await startMember(t);
  const proxy = await startProxy(["--endpoints", endpoint, ...flags]);
  const client = new EtcdClient({ endpoints: proxy.endpoint });
  t.after(() => client.close());
  t.after(() => proxy.stop());

  const read = async (key = "a") =>
    (await client.call(services.KV.Range, { key: Buffer.from(key), serializable: true })).header?.revision;
  return { revisions, proxy, read, get: (path: string) => fetch(`http://${proxy.endpoint}${path}`) };
}

test("by default, the proxy allows stale serializable reads, does not serve pprof, and exports call and process metrics", async (t) => {
  const { read, get } = await setUp(t, []);
  assert.equal(await read(), 5);
  assert.equal((await get("/debug/pprof/")).status, 404);

  const metrics = await (await get("/proxy/metrics")).text();
  assert.match(metrics, /^grpc_server_handled_total\{grpc_code="OK",grpc_method="Range",.* 1$/m);
  assert.match(metrics, /^etcd_grpc_proxy_cache_misses_total 1$/m);
  assert.match(metrics, /^process_resident_memory_bytes [1-9]/m);
});

test("with --experimental-serializable-ordering, the first read and a read that would return an older revision are linearizable", async (t) => {
  const { read, revisions } = await setUp(t, ["--experimental-serializable-ordering"]);
  assert.equal(await read(), 9);

  Object.assign(revisions, { local: 10, leader: 12 });
  assert.equal(await read(), 10);

  revisions.local = 9;
  assert.equal(await read(), 12);
});

test("the proxy honours --enable-pprof and --max-send-bytes, and its gRPC logging records calls without their content", async (t) => {
  const flags = ["--enable-pprof", "--max-send-bytes=100", "--experimental-enable-grpc-logging"];
  const { read, get, proxy } = await setUp(t, flags);

  assert.match(await (await get("/debug/pprof/cmdline")).text(), /grpc-proxy/);
  await assert.rejects(read("k".repeat(200)), /larger than max/);

  await read("hush");
  await proxy.stop();
  assert.match(proxy.program.stderr, /"method":"\/etcdserverpb.KV\/Range","code":0/);
  assert.doesNotMatch(proxy.program.stderr, /hush/);
});

test("a client with keepaliveWithoutCalls (the proxy's --permit-without-stream) pings an idle connection", async (t) => {
  const { member, endpoint } = await startMember(t);
  using client = new EtcdClient({ endpoints: endpoint, keepaliveIntervalMs: 20, keepaliveWithoutCalls: true });
  const [[session]] = await Promise.all([once(member, "session"), client.get("a")]);

  for (let n = 0; n < 3; n++) await once(session, "ping", { signal: AbortSignal.timeout(20_000) });
});
