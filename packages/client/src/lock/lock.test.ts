import assert from "node:assert/strict";
import { test } from "node:test";
import {
  KeyValue,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  services,
  TxnResponse,
} from "@etcd-ts/proto";
import { EtcdClient } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";

const { KV, Lease } = services;
const revision = 5;

test("lock() with a timeout retries while the cluster has no leader, and without one fails with noLeader", async () => {
  const members = new FakeMembers();
  let failures = 0;
  members.add("one", (server) => {
    server.unary(Lease.LeaseGrant.path, (call) => {
      if (failures-- > 0) return call.fail({ code: 14, message: "etcdserver: no leader" });
      call.reply(LeaseGrantResponse.encode(LeaseGrantResponse.create({ id: 7n, ttl: 60 })));
    });
    server.unary(Lease.LeaseRevoke.path, (call) =>
      call.reply(LeaseRevokeResponse.encode(LeaseRevokeResponse.create())),
    );
    server.unary(KV.Txn.path, (call) => {
      const header = ResponseHeader.create({ revision });
      const kvs = [KeyValue.create({ createRevision: revision })];
      const responses = [
        ResponseOp.create({ responsePut: PutResponse.create({ header }) }),
        ResponseOp.create({ responseRange: RangeResponse.create({ header, kvs }) }),
      ];
      call.reply(TxnResponse.encode(TxnResponse.create({ header, succeeded: true, responses })));
    });
  });
  // With a `retryTimeoutMs` of 0, only calls that have their own timeout are retried.
  using client = new EtcdClient({ endpoints: "one", ports: members.ports, retryTimeoutMs: 0 });
  failures = 3;
  const lock = await client.lock("a", { timeoutMs: 60_000 });
  assert.equal(lock.revision, revision);
  await lock.release();
  failures = 3;
  await assert.rejects(client.lock("a"), { code: "noLeader" });
});

test("campaign() rejects the lock option excludesEtcd3 before it sends a request", async () => {
  const members = new FakeMembers();
  using client = new EtcdClient({ endpoints: "one", ports: members.ports });
  const options = { ttlSeconds: 5, excludesEtcd3: true };
  await assert.rejects(client.election("a").campaign("me", options), { name: "TypeError", message: /election\/NAME/ });
  assert.deepEqual(members.asked, []);
});
