import assert from "node:assert/strict";
import { test } from "node:test";
import { grpcCodes } from "./errors/index.ts";
import { watchEndingOf } from "./watch-ending.ts";

const clients = {
  clientv3: { "user-agent": "app grpc-go/1.83.2", "client-api-version": "3.7" },
  goStub: { "user-agent": "grpc-go/1.23.0" },
  python: { "user-agent": "grpc-python/1.51.1" },
  gateway: {},
};
const denial = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

function endingOf(client: keyof typeof clients, reason: string, hasOthers: boolean) {
  return watchEndingOf(new Map(Object.entries(clients[client])), { reason, hasOthers });
}

test("a denial ends the stream only if its client is clientv3, or if no other watch remains", () => {
  const kinds = (client: keyof typeof clients) => [true, false].map((more) => endingOf(client, denial, more).kind);
  assert.deepEqual(kinds("clientv3"), ["resume", "resume"]);
  assert.deepEqual(kinds("goStub"), ["cancel", "resume"]);
  assert.deepEqual(kinds("python"), ["cancel", "cancelAndEnd"]);
  assert.deepEqual(kinds("gateway"), ["cancel", "cancelAndEnd"]);
});

test("a failure that a create request would not find gets a status that clientv3 does not retry", () => {
  assert.deepEqual(endingOf("clientv3", "too large", true), {
    kind: "end",
    status: { code: grpcCodes.failedPrecondition, message: "too large" },
  });
  assert.equal(endingOf("python", "too large", true).kind, "cancel");
});
