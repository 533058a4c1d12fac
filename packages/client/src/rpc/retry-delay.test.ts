import assert from "node:assert/strict";
import { test } from "node:test";
import { grpcCodes, PutResponse, services } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { FakeMembers } from "../testing/index.ts";
import { Caller, type CallerOptions } from "./caller.ts";

/** Returns a `Caller` whose fake member rejects the first two puts with the given gRPC trailers. */
function fixture(trailers: readonly (readonly [string, string])[]) {
  const members = new FakeMembers();
  const arrivalsMs: number[] = [];
  members.add("one", (server) =>
    server.unary(services.KV.Put.path, (call) => {
      if (arrivalsMs.push(members.clock.nowMs()) > 2) return call.reply(PutResponse.encode(PutResponse.create()));
      call.fail({ code: grpcCodes.resourceExhausted, message: "slow down", metadata: Metadata.of(trailers) });
    }),
  );
  const options = { endpoints: ["one:2379"], isSecure: false, retryTimeoutMs: 30_000, connectTimeoutMs: 30_000 };
  const caller = new Caller({ ...options, keepaliveIntervalMs: 0 } as unknown as CallerOptions, members.ports);
  return { caller, arrivalsMs };
}

test("a rejected write is retried after the delay in the grpc-retry-pushback-ms trailer", async (t) => {
  const { caller, arrivalsMs } = fixture([["grpc-retry-pushback-ms", "40"]]);
  t.after(() => caller.close());
  await caller.call(services.KV.Put, {});
  assert.equal(arrivalsMs.length, 3);
  assert.ok(arrivalsMs[2]! - arrivalsMs[0]! >= 75, String(arrivalsMs));
});

test("a rejected write is not retried if the retry delay is missing or exceeds the deadline", async (t) => {
  for (const retryAfterMs of [60_000, undefined]) {
    const { caller, arrivalsMs } = fixture(retryAfterMs ? [["grpc-retry-pushback-ms", String(retryAfterMs)]] : []);
    t.after(() => caller.close());
    const call = caller.call(services.KV.Put, {}, { timeoutMs: 20_000 });
    await assert.rejects(call, { code: "resourceExhausted", message: "slow down", retryAfterMs });
    assert.equal(arrivalsMs.length, 1);
  }
});
