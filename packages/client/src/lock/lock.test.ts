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

/** Returns a member with a free lock. It first fails as many requests as `failures` says, with the given status. */
function failingMember(status: { readonly code: 2 | 4 | 14; readonly message: string }) {
  const members = new FakeMembers();
  const failures = { grants: 0, transactions: 0 };
  members.add("one", (server) => {
    server.unary(Lease.LeaseGrant.path, (call) => {
      if (failures.grants-- > 0) return call.fail(status);
      call.reply(LeaseGrantResponse.encode(LeaseGrantResponse.create({ id: 7n, ttl: 60 })));
    });
    server.unary(Lease.LeaseRevoke.path, (call) =>
      call.reply(LeaseRevokeResponse.encode(LeaseRevokeResponse.create())),
    );
    server.unary(KV.Txn.path, (call) => {
      if (failures.transactions-- > 0) return call.fail(status);
      const header = ResponseHeader.create({ revision });
      const kvs = [KeyValue.create({ createRevision: revision })];
      const responses = [
        ResponseOp.create({ responsePut: PutResponse.create({ header }) }),
        ResponseOp.create({ responseRange: RangeResponse.create({ header, kvs }) }),
      ];
      call.reply(TxnResponse.encode(TxnResponse.create({ header, succeeded: true, responses })));
    });
  });
  return { ports: members.ports, failures };
}

test("lock() with a timeout retries while the cluster has no leader, and without one fails with noLeader", async () => {
  const { ports, failures } = failingMember({ code: 14, message: "etcdserver: no leader" });
  // With a `retryTimeoutMs` of 0, only calls that have their own timeout are retried.
  using client = new EtcdClient({ endpoints: "one", ports, retryTimeoutMs: 0 });
  failures.grants = 3;
  const lock = await client.lock("a", { timeoutMs: 60_000 });
  assert.equal(lock.revision, revision);
  await lock.release();
  failures.grants = 3;
  await assert.rejects(client.lock("a"), { code: "noLeader" });
});

for (const code of [2, 4] as const) {
  test(`a member's own timeout, with status ${code}, does not end a wait that has time left`, async () => {
    const { ports, failures } = failingMember({ code, message: "context deadline exceeded" });
    using client = new EtcdClient({ endpoints: "one", ports });

    Object.assign(failures, { grants: 1, transactions: 1 });
    assert.equal((await client.claimTick("a", 1))?.revision, revision);

    Object.assign(failures, { grants: 1, transactions: 1 });
    const lock = await client.lock("a", { timeoutMs: 60_000 });
    await lock.release();

    failures.grants = Number.POSITIVE_INFINITY;
    await assert.rejects(client.claimTick("a", 1, { timeoutMs: 20 }), { code: "deadlineExceeded" });
    await assert.rejects(client.lock("a", { timeoutMs: 20 }), { code: "deadlineExceeded" });
  });
}

test("campaign() rejects the lock option excludesEtcd3 before it sends a request", async () => {
  const members = new FakeMembers();
  using client = new EtcdClient({ endpoints: "one", ports: members.ports });
  const options = { ttlSeconds: 5, excludesEtcd3: true };
  await assert.rejects(client.election("a").campaign("me", options), { name: "TypeError", message: /election\/NAME/ });
  assert.deepEqual(members.asked, []);
});
