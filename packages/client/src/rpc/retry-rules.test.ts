import assert from "node:assert/strict";
import { test } from "node:test";
import { grpcCodes, type MethodInfo, services } from "@etcd-ts/proto";
import { EtcdClient } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";

const { KV, Quota, Replica } = services;

/** Calls a method whose first attempt fails as unavailable. Resolves to whether the call succeeded. */
async function survivesOutage<Request, Response>(method: MethodInfo<Request, Response>): Promise<boolean> {
  const members = new FakeMembers();
  let count = 0;
  members.add("one", (server) =>
    server.unary(method.path, (call) => {
      if (count++ > 0) call.reply(new Uint8Array());
      else call.fail({ code: grpcCodes.unavailable, message: "etcdserver: leader changed" });
    }),
  );
  using client = new EtcdClient({ endpoints: "one", ports: members.ports });
  return await client.call(method, {}).then(
    () => true,
    () => false,
  );
}

test("reads of quotas and of a replica's status are retried, and a write is not", async () => {
  assert.equal(await survivesOutage(Quota.Usage), true);
  assert.equal(await survivesOutage(Quota.QuotaList), true);
  assert.equal(await survivesOutage(Replica.Status), true);
  assert.equal(await survivesOutage(KV.Put), false);
});
