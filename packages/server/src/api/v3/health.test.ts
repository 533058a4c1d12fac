import assert from "node:assert/strict";
import { test } from "node:test";
import { healthpb, services } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { silentLogger } from "../../ports/index.ts";
import type { Caller } from "./caller.ts";
import { healthHandlers } from "./health.ts";
import { LocalCalls } from "./local-calls.ts";
import { registerService } from "./unary.ts";

const { Health } = services;
const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = healthpb.ServingStatus;
const asked = (service: string) => healthpb.HealthCheckRequest.create({ service });

/** Registers the Health service without a member, and returns an in-process client for it. */
function start(isolation: Parameters<typeof healthHandlers>[0] = { isActive: false, onEnd: () => () => {} }) {
  const handlers = { unary: new Map(), stream: new Map() };
  const gate = {
    unary: (path: string, handler: unknown) => void handlers.unary.set(path, handler),
    stream: (path: string, handler: unknown) => void handlers.stream.set(path, handler),
  };
  registerService({ gate, log: silentLogger }, { service: "Health", handlers: healthHandlers(isolation) });
  const calls = new LocalCalls(handlers);
  const leaving = new AbortController();
  const caller: Caller = {
    metadata: Metadata.empty,
    peer: { address: "test", tls: undefined },
    signal: leaving.signal,
  };
  return { calls, caller, leaving };
}

test("Check and List report the whole server as serving, and Check fails for any named service", async () => {
  const { calls, caller } = start();
  assert.deepEqual(await calls.call(Health.Check, asked(""), caller), { status: SERVING });
  await assert.rejects(calls.call(Health.Check, asked("etcdserverpb.KV"), caller), /unknown service/);
  const list = await calls.call(Health.List, healthpb.HealthListRequest.create({}), caller);
  assert.deepEqual(list.statuses, [{ key: "", value: { status: SERVING } }]);
});

for (const [service, status] of [
  ["", SERVING],
  ["other", SERVICE_UNKNOWN],
] as const)
  test(`Health.Watch sends the status of the service ${JSON.stringify(service)} once, and stays open`, async () => {
    const { calls, caller, leaving } = start();
    const stream = calls.open(Health.Watch, caller);
    stream.send(asked(service));
    stream.halfClose();
    const reports = stream[Symbol.asyncIterator]();
    assert.deepEqual((await reports.next()).value, { status });
    const next = reports.next();
    leaving.abort();
    await assert.rejects(next);
  });

test("an isolated member is NOT_SERVING, and Watch reports when it has rejoined", async () => {
  let rejoin = () => {};
  const onEnd = (run: () => void) => {
    rejoin = run;
    return () => {};
  };
  const isolation = { isActive: true, onEnd };
  const { calls, caller } = start(isolation);
  assert.deepEqual(await calls.call(Health.Check, asked(""), caller), { status: NOT_SERVING });
  const stream = calls.open(Health.Watch, caller);
  stream.send(asked(""));
  const reports = stream[Symbol.asyncIterator]();
  assert.deepEqual((await reports.next()).value, { status: NOT_SERVING });
  isolation.isActive = false;
  rejoin();
  assert.deepEqual((await reports.next()).value, { status: SERVING });
});
