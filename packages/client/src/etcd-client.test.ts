import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError, PutResponse, RangeResponse, services, WatchRequest, WatchResponse } from "@etcd-ts/proto";
import type { GrpcServer, UnaryCall } from "@etcd-ts/wire";
import { EtcdClient, type EtcdError } from "./index.ts";
import { FakeMembers } from "./testing/index.ts";

const { KV, Watch, Auth } = services;
const key = new TextEncoder().encode("a");

function answersPut(server: GrpcServer): void {
  server.unary(KV.Put.path, (call) => call.reply(PutResponse.encode(PutResponse.create())));
}

function refuses(code: Parameters<typeof etcdError>[0]): (call: UnaryCall) => void {
  const { grpc, text } = etcdError(code);
  return (call) => call.fail({ code: grpc, message: text });
}

function createClient(members: FakeMembers, options: Partial<ConstructorParameters<typeof EtcdClient>[0]> = {}) {
  return new EtcdClient({ endpoints: ["one", "two"], ports: members.ports, retryTimeoutMs: 200, ...options });
}

test("a call fails over to the next member when the first is unreachable", async () => {
  const members = new FakeMembers();
  members.add("two", answersPut);
  const client = createClient(members);
  assert.deepEqual(await client.call(KV.Put, { key }), PutResponse.create());
  assert.deepEqual(client.endpoints, ["two", "one"]);
  client.close();
});

test("a read is retried when a member is unavailable, and a write is not", async () => {
  const members = new FakeMembers();
  let putCount = 0;
  for (const host of ["one", "two"]) {
    members.add(host, (server) => {
      server.unary(KV.Put.path, (call) => {
        putCount++;
        refuses("noLeader")(call);
      });
      server.unary(
        KV.Range.path,
        host === "one" ? refuses("noLeader") : (call) => call.reply(RangeResponse.encode(RangeResponse.create())),
      );
    });
  }
  const client = createClient(members);
  assert.equal((await client.call(KV.Range, { key })).count, 0);
  await assert.rejects(client.call(KV.Put, { key }), { code: "noLeader", grpc: 14, message: "etcdserver: no leader" });
  assert.equal(putCount, 1);
  client.close();
});

test("a call fails with deadlineExceeded on a timeout, canceled on abort or close, and unavailable if no member is reachable", async () => {
  const members = new FakeMembers();
  members.add("one", (server) => server.unary(KV.Put.path, () => {}));
  const client = createClient(members);
  await assert.rejects(client.call(KV.Put, { key }, { timeoutMs: 20 }), { code: "deadlineExceeded" });
  const abort = new AbortController();
  const aborted = client.call(KV.Put, { key }, { signal: abort.signal });
  abort.abort("enough");
  await assert.rejects(aborted, { code: "canceled", cause: "enough" });
  members.remove("one");
  // This put is in flight when the connection breaks. Its outcome is unknown, so it is not retried.
  await assert.rejects(client.call(KV.Put, { key }), { code: "unavailable" });
  await assert.rejects(client.call(KV.Put, { key }), (error: EtcdError) => {
    assert.equal(error.code, "unavailable");
    assert.match(error.message, /connection refused/);
    return true;
  });
  await assert.rejects(client.call(KV.Put, { key }, { timeoutMs: 30 }), { code: "deadlineExceeded" });
  const open = client.call(KV.Put, { key });
  client.close();
  await assert.rejects(open, { code: "canceled" });
  await assert.rejects(client.call(KV.Put, { key }), { code: "canceled" });
});

test("a call that times out has the connection error as its cause, even if it was still waiting for a login", async () => {
  const auth = { username: "ann", password: "secret" };
  for (const options of [{}, { auth }]) {
    const client = createClient(new FakeMembers(), options);
    await assert.rejects(client.call(KV.Put, { key }, { timeoutMs: 30 }), (error: EtcdError) => {
      assert.equal(error.code, "deadlineExceeded");
      assert.match((error.cause as EtcdError).message, /connection refused/);
      return true;
    });
    client.close();
  }
});

test("the client logs in with name and password, and again when its token has expired", async () => {
  const members = new FakeMembers();
  let tokenCount = 0;
  members.add("one", (server) => {
    server.unary(Auth.Authenticate.path, (call) => {
      tokenCount++;
      call.reply(Auth.Authenticate.response.encode(Auth.Authenticate.response.create({ token: `t${tokenCount}` })));
    });
    server.unary(KV.Put.path, (call) => {
      if (call.metadata.get("token") === "t2") call.reply(PutResponse.encode(PutResponse.create()));
      else refuses("invalidAuthToken")(call);
    });
  });
  const client = createClient(members, { auth: { username: "ann", password: "secret" } });
  await Promise.all([client.call(KV.Put, { key }), client.call(KV.Put, { key })]);
  assert.equal(tokenCount, 2);
  client.close();
});

test("a stream yields every response in order, and is cancelled when the loop exits", async () => {
  const members = new FakeMembers();
  const cancelled = new Promise<void>((resolve) => {
    members.add("one", (server) =>
      server.stream(Watch.Watch.path, (call) => {
        call.onCancel(resolve);
        call.onMessage((message) => {
          const { progressRequest } = WatchRequest.decode(message);
          assert.notEqual(progressRequest, undefined);
          for (let watchId = 1; watchId <= 100; watchId++) {
            call.send(WatchResponse.encode(WatchResponse.create({ watchId })));
          }
        });
      }),
    );
  });
  const client = createClient(members);
  const stream = client.stream(Watch.Watch);
  await stream.send({ progressRequest: {} });
  const seen: number[] = [];
  for await (const { watchId } of stream) {
    seen.push(watchId);
    if (seen.length === 100) break;
  }
  assert.deepEqual(
    seen,
    Array.from({ length: 100 }, (_, index) => index + 1),
  );
  await cancelled;
  client.close();
});
