import assert from "node:assert/strict";
import { test } from "node:test";
import { Compare, type MethodInfo, RequestOp, services } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import type { LocalCallError } from "./local-calls.ts";
import { ApiMember } from "./testing/api-member.ts";

const { Auth, KV, Lease, Lock, Requests } = services;
const bytes = (text: string) => new TextEncoder().encode(text);
const key = bytes("a/1");
const prefix = { key: bytes("a/"), rangeEnd: bytes("a0") };
const put = { key, value: bytes("1") };

async function fixture() {
  const api = await ApiMember.start();
  const { position } = await api.ask(Requests.Position);

  /** Returns the identity of a caller who sends the request ID with this number. */
  const withId = (id: number, more: Record<string, string> = {}) => {
    const entries = { "etcd-request-id": `${id}`.padStart(32, "0"), "etcd-request-position": position, ...more };
    return { metadata: Metadata.of(Object.entries(entries)) };
  };
  return { api, withId };
}

function failureOf(call: Promise<unknown>): Promise<{ message: string; outcome: string | undefined }> {
  return call.then(
    () => assert.fail("the call has succeeded"),
    ({ message, status }: Error & Partial<LocalCallError>) => ({
      message,
      outcome: status?.metadata?.get("etcd-request-outcome"),
    }),
  );
}

test("each kind of write is applied once, and a later attempt gets the first response although the keys have changed", async () => {
  const { api, withId } = await fixture();
  const { id: lease } = await api.ask(Lease.LeaseGrant, { ttl: 60 });
  const success = [{ requestPut: KV.Put.request.create(put) }, { requestRange: KV.Range.request.create(prefix) }];
  const writes: [MethodInfo<unknown, unknown>, object][] = [
    [KV.Put, put],
    [KV.Put, { ...put, prevKv: true }],
    [KV.DeleteRange, { ...prefix, prevKv: true }],
    [KV.Txn, { success: success.map((operation) => RequestOp.create(operation)) }],
    [Lease.LeaseGrant, { ttl: 60 }],
    [Lease.LeaseRevoke, { id: lease }],
  ];

  for (const [id, [method, request]] of writes.entries()) {
    const first = await api.ask(method, request, withId(id));
    const { header } = await api.ask(KV.Put, { key: bytes(`a/other ${id}`) });

    assert.deepEqual(await api.ask(method, request, withId(id)), first, method.path);
    assert.equal(api.member.store.currentRevision, header!.revision);
  }
  assert.equal(api.member.lessor.size, 1);
});

test("a write that was applied with an error gets that error again, marked as final", async () => {
  const { api, withId } = await fixture();
  const expected = { message: "etcdserver: requested lease not found", outcome: "final" };
  assert.deepEqual(await failureOf(api.ask(KV.Put, { key, lease: 7n }, withId(1))), expected);

  await api.ask(Lease.LeaseGrant, { id: 7n, ttl: 60 });
  assert.deepEqual(await failureOf(api.ask(KV.Put, { key, lease: 7n }, withId(1))), expected);
});

test("a transaction whose ranges have been compacted reports its revision instead of other results", async () => {
  const { api, withId } = await fixture();
  const operations = [{ requestPut: KV.Put.request.create(put) }, { requestRange: KV.Range.request.create(prefix) }];
  const txn = { success: operations.map((operation) => RequestOp.create(operation)) };
  await api.ask(KV.Txn, txn, withId(1));
  await api.ask(KV.Put, put);
  await api.ask(KV.Compact, { revision: 3 });

  await assert.rejects(api.ask(KV.Txn, txn, withId(1)), /no longer available: applied at revision 2$/);
});

test("a transaction whose comparison failed is not reported as applied once its result is lost", async () => {
  const { api, withId } = await fixture();
  const compare = [Compare.create({ key, version: 5 })];
  const failure = [RequestOp.create({ requestRange: KV.Range.request.create(prefix) })];
  const txn = { compare, success: [RequestOp.create({ requestPut: KV.Put.request.create(put) })], failure };
  await api.ask(KV.Put, put);
  assert.equal((await api.ask(KV.Txn, txn, withId(1))).succeeded, false);

  await api.ask(KV.Put, put);
  await api.ask(KV.Compact, { revision: 3 });

  await assert.rejects(api.ask(KV.Txn, txn, withId(1)), /no longer available$/);
});

test("an ID is refused for another request, and for another user", async () => {
  const { api, withId } = await fixture();
  const tokens: string[] = [];
  for (const name of ["root", "other"]) {
    await api.ask(Auth.UserAdd, { name, password: "secret" });
    await api.ask(Auth.UserGrantRole, { user: name, role: "root" });
  }
  await api.ask(Auth.AuthEnable);
  for (const name of ["root", "root", "other"]) {
    tokens.push((await api.ask(Auth.Authenticate, { name, password: "secret" })).token);
  }
  const as = (id: number, at: number) => withId(id, { token: tokens[at]! });
  const reused = { message: "etcdserver: request ID was used for another request", outcome: undefined };

  const response = await api.ask(KV.Put, { key }, as(1, 0));
  assert.deepEqual(await api.ask(KV.Put, { key }, as(1, 1)), response, "another token of the same user");
  assert.deepEqual(await failureOf(api.ask(KV.Put, { key }, as(1, 2))), reused);
  assert.deepEqual(await failureOf(api.ask(KV.Put, put, as(1, 0))), reused);
  assert.deepEqual(await failureOf(api.ask(KV.DeleteRange, { key }, as(1, 0))), reused);

  await api.ask(Lease.LeaseGrant, { ttl: 60 }, as(2, 0));
  assert.deepEqual(await failureOf(api.ask(Lease.LeaseGrant, { ttl: 60 }, as(2, 2))), reused);
  assert.equal(api.member.store.currentRevision, 2);
});

test("a write with a malformed ID or position, or with the position of another cluster, is refused", async () => {
  const { api, withId } = await fixture();
  for (const [name, value, error] of [
    ["etcd-request-id", "my-request", /etcd-request-id must be a UUID/],
    ["etcd-request-position", "", /etcd-request-position must be/],
    ["etcd-request-position", "1-999999999999999-1", /etcd-request-position must be/],
    ["etcd-request-position", "1-1-1", /position is too old/],
  ] as const) {
    await assert.rejects(api.ask(KV.Put, put, withId(1, { [name]: value })), error);
  }

  const metadata = Metadata.of([["etcd-request-position", withId(1).metadata.get("etcd-request-position")!]]);
  await assert.rejects(api.ask(KV.Put, put, { metadata }), /etcd-request-id must be a UUID/);
  assert.equal(api.member.store.currentRevision, 1);
});

test("the writes that a Lock or Unlock call makes do not inherit its request ID", async () => {
  const { api, withId } = await fixture();
  const { id: lease } = await api.ask(Lease.LeaseGrant, { ttl: 60 });
  const lock = await api.ask(Lock.Lock, { name: key, lease }, withId(1));
  await api.ask(Lock.Unlock, { key: lock.key }, withId(1));
  assert.equal(api.member.store.currentRevision, 3);
});

test("request IDs are unsupported above the highest revision that a position can hold", async (t) => {
  const { api } = await fixture();
  t.mock.getter(api.member.local.idHistory, "position", () => ({ index: 5, revision: 2 ** 48 }));

  await assert.rejects(api.ask(Requests.Position), /does not support request IDs/);
});
