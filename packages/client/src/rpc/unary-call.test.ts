import assert from "node:assert/strict";
import { test } from "node:test";
import { PutResponse, services } from "@etcd-ts/proto";
import { EtcdClient } from "../index.ts";
import { FakeMembers } from "../testing/index.ts";

const { KV } = services;

for (const [fault, code] of [
  ["has no leader", "noLeader"],
  ["is silent", "unavailable"],
] as const) {
  test(`a write to a member that ${fault} fails and is not resent, and the next write goes to another member`, async () => {
    const members = new FakeMembers();
    let appliedCount = 0;
    members.add("bad", (server) => {
      server.unary(KV.Range.path, () => {});
      server.unary(KV.Put.path, (call) => {
        if (code === "noLeader") call.fail({ code: 14, message: "etcdserver: no leader" });
      });
    });
    members.add("good", (server) => {
      server.unary(KV.Range.path, (call) => call.reply(new Uint8Array()));
      server.unary(KV.Put.path, (call) => {
        appliedCount++;
        call.reply(PutResponse.encode(PutResponse.create()));
      });
    });
    const keepalive = { keepaliveIntervalMs: 0, keepaliveTimeoutMs: 50 };
    using client = new EtcdClient({ endpoints: "bad,good,", ports: members.ports, ...keepalive });

    await assert.rejects(client.put("a", "1"), { code });
    assert.equal(appliedCount, 0);
    await client.put("a", "2");
    assert.equal(appliedCount, 1);
  });
}
