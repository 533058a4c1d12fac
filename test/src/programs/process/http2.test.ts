/** Tests gRPC calls and plain HTTP requests that share one cleartext HTTP/2 connection (h2c with prior knowledge). */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Session, connect } from "node:http2";
import { createInterface } from "node:readline";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import { PutRequest, PutResponse, services } from "@etcd-ts/proto";
import { endAll } from "../../harness/index.ts";
import { freshDirectory, startMember } from "./start-member.ts";

after(endAll);

/**
 * Sends an HTTP/2 request, and returns the response's body and status. The status is the gRPC status if there is one.
 */
function ask(
  session: ClientHttp2Session,
  headers: Readonly<Record<string, string>>,
  body?: string | Buffer,
): Promise<{ status: string; body: Buffer }> {
  return new Promise((resolve, reject) => {
    const stream = session.request(headers);
    const chunks: Buffer[] = [];
    let status = "";
    stream.on("response", (response) => {
      status = String(response["grpc-status"] ?? response[":status"]);
    });
    stream.on("trailers", (trailers) => {
      status = String(trailers["grpc-status"]);
    });
    stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    stream.on("error", reject);
    stream.on("end", () => setImmediate(() => resolve({ status, body: Buffer.concat(chunks) })));
    stream.end(body);
  });
}

function framed(message: Uint8Array, isCompressed: boolean): Buffer {
  const prefix = Buffer.alloc(5);
  prefix[0] = Number(isCompressed);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

test("one HTTP/2 connection serves a gzipped gRPC put, /version, /metrics, the JSON gateway and a v2 long poll", async (t) => {
  const { etcd, endpoint } = await startMember(freshDirectory(t));
  const session = connect(`http://${endpoint}`);
  t.after(() => session.destroy());
  const get = async (path: string) => String((await ask(session, { ":path": path })).body);
  const call = { ":method": "POST", ":path": services.KV.Put.path, "content-type": "application/grpc", te: "trailers" };
  const message = PutRequest.encode(PutRequest.create({ key: Buffer.from("a"), value: Buffer.from("b") }));

  const put = await ask(session, { ...call, "grpc-encoding": "gzip", note: "a " }, framed(gzipSync(message), true));
  assert.equal(put.status, "0");
  assert.equal(PutResponse.decode(put.body.subarray(5)).header?.revision, 2);
  assert.equal((await ask(session, { ...call, "grpc-encoding": "snappy" }, framed(message, true))).status, "12");

  assert.match(await get("/version"), /^\{"etcdserver":"3\.7\.1","etcdcluster":".*","storage":".*"\}$/);
  assert.match(await get("/metrics"), /^etcd_server_has_leader 1$/m);
  const range = await ask(session, { ":method": "POST", ":path": "/v3/kv/range" }, '{"key":"YQ=="}');
  assert.match(String(range.body), /"value":"Yg=="/);

  const index = { ":method": "PUT", ":path": "/v2/keys/a?value=1" };
  const { node } = JSON.parse(String((await ask(session, index)).body)) as { node: { modifiedIndex: number } };
  const change = get(`/v2/keys/a?wait=true&waitIndex=${node.modifiedIndex + 1}`);
  await ask(session, { ...index, ":path": "/v2/keys/a?value=2" });
  assert.match(await change, /"value":"2"/);
  await etcd.stop();
});

/** Opens a streaming call of the gateway. `next` resolves with the result in its next line. */
function openCall(session: ClientHttp2Session, path: string) {
  const stream = session.request({ ":method": "POST", ":path": path });
  const lines = createInterface(stream)[Symbol.asyncIterator]();
  return { stream, lines, next: async () => JSON.parse((await lines.next()).value).result };
}

// A Node without socket transfer ignores the setting, and runs the second test like the first.
for (const threads of ["0", "1"]) {
  test(`the gateway responds to each request of an open stream, with ${threads} I/O threads`, async (t) => {
    const { etcd, endpoint } = await startMember(freshDirectory(t), [], { ETCD_IO_THREADS: threads });
    const session = connect(`http://${endpoint}`);
    t.after(() => session.destroy());
    await ask(session, { ":method": "POST", ":path": "/v3/lease/grant" }, '{"ID":7,"TTL":600}');

    // Together, the renewals exceed the limit of one body.
    const renewal = openCall(session, "/v3/lease/keepalive");
    for (let round = 0; round < 5; round++) {
      renewal.stream.write(`{"ID":7,"padding":"${"x".repeat(1e6)}"}\n`);
      assert.equal((await renewal.next()).TTL, "600");
    }
    renewal.stream.end('{"ID":7}');
    assert.equal((await renewal.next()).ID, "7");
    assert.equal((await renewal.lines.next()).done, true);

    const watch = openCall(session, "/v3beta/watch?encoding=utf8");
    watch.stream.write('{"create_request":{"key":"a"}}{"create_request":\n{"key":"\\"}');
    assert.equal((await watch.next()).created, true);
    watch.stream.write('"}}');
    assert.equal((await watch.next()).watch_id, "1");

    const reset = once(watch.stream, "error");
    watch.lines.next().catch(() => {});
    watch.stream.write(`{"padding":"${"x".repeat(4e6)}`);
    assert.match(String(await reset), /ENHANCE_YOUR_CALM/);
    await etcd.stop();
  });
}
