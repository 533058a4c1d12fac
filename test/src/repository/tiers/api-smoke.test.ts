/**
 * Writes and reads a key through each API version, the client and etcdctl, against a real server process. Needs only
 * Node.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { EtcdClient, op } from "@etcd-ts/client";
import { bin, etcdctl, freePorts, EtcdClient as GrpcClient, ServerProcess } from "../../harness/index.ts";

let server: ServerProcess;
let urls: Record<"current" | "0.4" | "0.2", string>;

before(async () => {
  const [client = 0, peer = 0, port04 = 0, port02 = 0] = await freePorts(4);
  const urlOf = (port: number) => `http://127.0.0.1:${port}`;
  urls = { current: urlOf(client), "0.4": urlOf(port04), "0.2": urlOf(port02) };

  const listeners = [urls.current, `${urls["0.4"]}?dialect=0.4`, `${urls["0.2"]}?dialect=0.2`];
  const flags = ["--listen-client-urls", listeners.join(","), "--modules"];
  server = await ServerProcess.start({ binary: bin("etcd"), ports: [client, peer], flags });
});

after(() => server.stop());

/** Returns the body of a successful response. */
async function request(url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(30_000) });
  const body = await response.text();
  assert.ok(response.ok, `${url} returned ${response.status}: ${body}`);
  return body;
}

function form(method: string, fields: Record<string, string>): RequestInit {
  return { method, body: new URLSearchParams(fields) };
}

test("v3 over gRPC serves a third-party client", async (t) => {
  const client = new GrpcClient(server.endpoint);
  t.after(() => client.close());
  const key = Buffer.from("grpc");

  await client.call("KV.Put", { key, value: Buffer.from("one") });

  const { kvs } = await client.call("KV.Range", { key });
  assert.equal(String(kvs[0].value), "one");
});

test("v3 over JSON stores and returns a value", async () => {
  const post = (path: string, body: object) =>
    request(`${urls.current}/v3/kv/${path}`, { method: "POST", body: JSON.stringify(body) });

  await post("put", { key: btoa("json"), value: btoa("two") });

  const { kvs } = JSON.parse(await post("range", { key: btoa("json") }));
  assert.equal(atob(kvs[0].value), "two");
});

test("v2 stores a value and delivers it to a watch", async () => {
  const url = `${urls.current}/v2/keys/v2`;

  const { node } = JSON.parse(await request(url, form("PUT", { value: "three" })));

  const event = JSON.parse(await request(`${url}?wait=true&waitIndex=${node.modifiedIndex}`));
  assert.equal(event.node.value, "three");
});

test("a listener in the 0.4 dialect serves the same key through /v1 and /v2", async () => {
  await request(`${urls["0.4"]}/v1/keys/v1`, form("POST", { value: "four" }));

  const { node } = JSON.parse(await request(`${urls["0.4"]}/v2/keys/v1`));
  assert.equal(node.value, "four");
});

test("the lock module returns the value of a lock's current holder", async () => {
  const url = `${urls["0.4"]}/mod/v2/lock/job`;

  await request(`${url}?ttl=600`, form("POST", { value: "holder" }));

  assert.equal(await request(url), "holder");
});

test("a listener in the 0.2 dialect returns the value at the top level of the response, not inside a node", async () => {
  const url = `${urls["0.2"]}/v2/keys/flat`;

  await request(url, form("PUT", { value: "five" }));

  assert.equal(JSON.parse(await request(url)).value, "five");
});

test("the client's watch receives a write that the client makes while holding a lock", async () => {
  using client = new EtcdClient({ endpoints: urls.current });
  const watcher = client.watch({ prefix: "client/" });
  await watcher.started();

  await client.withLock("lock", (lock) => client.if(lock.guard).do(op.put("client/a", "six")).commit());

  const next = await watcher[Symbol.asyncIterator]().next();
  assert.equal(next.value?.value, "six");
});

test("etcdctl puts and gets a key", async () => {
  const ctl = etcdctl.at(urls.current);

  assert.equal((await ctl.run("put", "ctl", "seven")).stdout, "OK\n");
  assert.equal((await ctl.run("get", "ctl")).stdout, "ctl\nseven\n");
});
