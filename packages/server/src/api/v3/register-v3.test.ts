import assert from "node:assert/strict";
import { test } from "node:test";
import { AuthStatusRequest, services } from "@etcd-ts/proto";
import { ApiMember } from "./testing/api-member.ts";

test("a 3.4 member does not register the gRPC methods that were added after 3.4, but still serves them to in-process callers", async () => {
  const [old, young] = await Promise.all(["3.4.23", "3.7.1"].map((version) => ApiMember.start({ version })));
  const missing = [...young!.paths].filter((path) => !old!.paths.has(path));
  assert.deepEqual(missing.sort(), [
    "/etcdserverpb.Auth/AuthStatus",
    "/etcdserverpb.KV/RangeStream",
    "/etcdserverpb.Maintenance/Downgrade",
    "/grpc.health.v1.Health/List",
  ]);
  assert.equal((await old!.ask(services.Auth.AuthStatus, AuthStatusRequest.create())).enabled, false);
});
