import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, PutRequest, services, TxnRequest } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { keyBytes, keyString } from "../../lib/key-string.ts";
import { FakeClock } from "../../ports/testing/index.ts";
import { SlowRequests } from "./slow-requests.ts";

const { KV, Lock } = services;
const put = (key: string) => PutRequest.encode(PutRequest.create({ key: keyBytes(key), value: keyBytes("v") }));

function start() {
  const clock = new FakeClock();
  const slow = new SlowRequests(clock, () => "");
  const peer = { address: "10.0.0.1:9", tls: undefined };
  const add = (path: string, message: Uint8Array, tookMs: number) => {
    const call = { startedMs: 0, peer, metadata: new Metadata(), message, answerBytes: 3 };
    if (tookMs > slow.floorMs) slow.addCall(path, call, tookMs);
  };
  return { clock, slow, add };
}

test("the ten slowest requests of a minute are kept, slowest first", () => {
  const { slow, add } = start();
  for (let tookMs = 1; tookMs <= 100; tookMs++) add(KV.Put.path, put(`k${tookMs}`), (tookMs * 37) % 101);
  assert.deepEqual(
    slow.entries.map(({ ms }) => ms),
    [100, 99, 98, 97, 96, 95, 94, 93, 92, 91],
  );
  assert.ok(slow.floorMs >= 91);
});

test("slow requests are dropped after 15 minutes", () => {
  const { clock, slow, add } = start();
  add(KV.Put.path, put("a"), 500);
  clock.advance(60_000);
  add(KV.Put.path, put("b"), 5);
  assert.deepEqual(
    slow.entries.map(({ ms }) => ms),
    [500, 5],
  );
  clock.advance(14 * 60_000);
  slow.turn();
  assert.deepEqual(
    slow.entries.map(({ ms }) => ms),
    [5],
  );
});

test("a slow request is recorded with a copy of its first key, and a Lock call is never recorded as slow", () => {
  const { slow, add } = start();
  const message = put("a");
  add(KV.Put.path, message, 9);
  message.fill(0);
  const txn = TxnRequest.create({ compare: [etcdserverpb.Compare.create({ key: keyBytes("c") })] });
  add(KV.Txn.path, TxnRequest.encode(txn), 8);
  add(KV.Range.path, Uint8Array.of(255), 7);
  add(Lock.Lock.path, message, 10_000);
  assert.deepEqual(
    slow.entries.map(({ kind, keys, from }) => [kind, keys && keyString(keys.key), from]),
    [
      ["Put", "a", "10.0.0.1:9"],
      ["Txn", "c", "10.0.0.1:9"],
      ["Range", undefined, "10.0.0.1:9"],
    ],
  );
});
