/** Tests the parts of the watch protocol that kube-apiserver and other raw clients need from the proxy. */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { WatchCreateRequest, type WatchResponse } from "@etcd-ts/proto";
import { bin, ServerProcess } from "../../harness/index.ts";
import { type ProxyProcess, startProxy } from "./proxy-process.ts";

let server: ServerProcess;
let proxy: ProxyProcess;
let direct: EtcdClient;

before(async () => {
  server = await ServerProcess.start({ binary: bin("etcd") });
  proxy = await startProxy(["--endpoints", server.endpoint]);
  direct = new EtcdClient({ endpoints: server.endpoint });
});
after(async () => {
  await (direct as EtcdClient | undefined)?.close();
  await (proxy as ProxyProcess | undefined)?.stop();
  await server.stop();
});

const prefixOf = (name: string) => ({ key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) });

function openStream(t: TestContext, endpoint = proxy.endpoint) {
  const client = new EtcdClient({ endpoints: endpoint });
  t.after(() => client.close());
  const stream = client.stream(services.Watch.Watch, { timeoutMs: 60_000 });

  const next = async (): Promise<WatchResponse> => (await stream.next()).value!;
  const create = (request: Partial<WatchCreateRequest>) =>
    void stream.send({ createRequest: WatchCreateRequest.create(request) });
  return { next, create, requestProgress: () => void stream.send({ progressRequest: {} }) };
}

test("a progress request gets the current revision, and only the stream that asked gets it", async (t) => {
  const asking = openStream(t);
  const other = openStream(t);
  for (const stream of [asking, other]) {
    stream.create(prefixOf("quiet"));
    await stream.next();
  }

  for (let round = 0; round < 3; round++) {
    const { revision } = await direct.put("elsewhere", "1");
    asking.requestProgress();
    const { watchId, header, events } = await asking.next();
    assert.deepEqual([watchId, header?.revision, events], [-1, revision, []]);
  }

  await direct.put("quiet/a", "1");
  assert.equal((await other.next()).events.length, 1);
});

test("progress follows every event up to its revision and no later one, also while a watch replays history", async (t) => {
  const { revision: first } = await direct.put("busy/a", "0");
  await Promise.all(Array.from({ length: 300 }, () => direct.put("busy/a", Buffer.alloc(10_000))));

  const stream = openStream(t);
  stream.create({ ...prefixOf("busy"), startRevision: first });
  stream.create(prefixOf("idle"));

  // Every revision from `first` on changes the watched key, so progress must equal the revision of the last event.
  let lastEvent = first - 1;
  for (let round = 0; round < 20; round++) {
    const writing = Promise.all([direct.put("busy/a", "1"), direct.put("busy/b", "1")]);
    stream.requestProgress();

    let response = await stream.next();
    for (; response.watchId !== -1; response = await stream.next())
      for (const { kv } of response.events) assert.equal(kv?.modRevision, ++lastEvent);
    assert.equal(response.header?.revision, lastEvent);
    await writing;
  }
});

test("a large revision is fragmented for the watch that asked for it, and whole for another", async (t) => {
  for (let index = 0; index < 5; index++) await direct.put(`large/${index}`, Buffer.alloc(900_000));
  const fragmented = openStream(t);
  const whole = openStream(t);
  fragmented.create({ ...prefixOf("large"), prevKv: true, fragment: true });
  whole.create({ ...prefixOf("large"), prevKv: true });
  await Promise.all([fragmented.next(), whole.next()]);

  await direct.call(services.KV.DeleteRange, prefixOf("large"));
  const shapeOf = ({ events, fragment }: WatchResponse) => `${events.length} ${fragment}`;
  for (const shape of ["2 true", "2 true", "1 false"]) assert.equal(shapeOf(await fragmented.next()), shape);
  assert.equal(shapeOf(await whole.next()), "5 false");
});

test("the proxy refuses the watches that a member refuses, with the same reasons", async (t) => {
  const key = Buffer.from("b");
  const requests = [
    { key, watchId: 7 },
    { key, watchId: 7 },
    { key, rangeEnd: Buffer.from("a") },
    { key, rangeEnd: key },
    { key, startRevision: -1 },
    { key, rangeEnd: Uint8Array.of(0) },
  ];

  const responsesAt = async (endpoint: string) => {
    const stream = openStream(t, endpoint);
    const responses = [];
    for (const request of requests) {
      stream.create(request);
      const { watchId, created, canceled, cancelReason } = await stream.next();
      responses.push({ watchId, created, canceled, cancelReason });
    }
    return responses;
  };
  assert.deepEqual(await responsesAt(proxy.endpoint), await responsesAt(server.endpoint));
});
