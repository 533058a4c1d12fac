/** Tests the v3 API under memory pressure, on a member whose reported memory use the tests control. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type MethodInfo, services, WatchCreateRequest } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { FakeCluster } from "../../features/testing/index.ts";
import { keyBytes } from "../../lib/key-string.ts";
import { silentLogger } from "../../ports/index.ts";
import { registerV3 } from "./register-v3.ts";
import { plainPasswords } from "./testing/api-member.ts";

const { Auth, KV, Lease, Quota, Watch } = services;
const limitBytes = 128 * 1024 * 1024;
const key = keyBytes("k0");
const everything = { key: keyBytes("k"), rangeEnd: keyBytes("l") };

async function fixture() {
  let share = 0.1;
  const measure = () => ({ anonymousBytes: share * limitBytes, mappedBytes: 0, bufferBytes: 0, heapShare: 0 });
  const cluster = new FakeCluster();
  cluster.morePorts = () => ({ memory: { limitBytes, measure, collect() {}, releaseMappedPages() {} } });
  const member = (await cluster.found(1)).hosts[0]!.member!;
  const login = { passwords: plainPasswords, random: cluster.random, clock: cluster.clock, trustsCertificates: false };
  const calls = registerV3({ unary() {}, stream() {} }, { member, log: silentLogger, login });
  const callerOf = (signal = new AbortController().signal) => {
    return { metadata: Metadata.empty, peer: { address: "test", tls: undefined }, signal };
  };
  const pass = (ms: number) => cluster.finish(new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve)));
  const call = <Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    signal?: AbortSignal,
  ) => calls.call(method, method.request.create(request), callerOf(signal));
  /** Creates a watch, and rejects with its cancel reason if the member refuses it. */
  const watch = async () => {
    const stream = calls.open(Watch.Watch, callerOf());
    stream.send(Watch.Watch.request.create({ createRequest: WatchCreateRequest.create({ key }) }));
    const { value } = await stream[Symbol.asyncIterator]().next();
    if (value?.cancelReason !== "") throw new Error(value?.cancelReason);
  };
  for (let at = 0; at < 4; at++)
    await cluster.finish(call(KV.Put, { key: keyBytes(`k${at}`), value: new Uint8Array(400_000) }));
  const use = async (next: number) => {
    share = next;
    await pass(200);
  };
  return { cluster, member, pass, call, watch, use };
}

/** Returns an array whose items change from "waiting" to "ok" or an error message as the calls end. */
function outcomesOf(...pending: Promise<unknown>[]): string[] {
  const outcomes = pending.map(() => "waiting");
  for (const [at, one] of pending.entries())
    void one
      .then(
        () => "ok",
        (error: Error) => error.message,
      )
      .then((outcome) => outcomes.splice(at, 1, outcome));
  return outcomes;
}

for (const share of [0.75, 0.9]) {
  test(`at ${share} of the memory limit, a large put, a large range and a new watch wait until usage drops, and fail if it stays high`, async () => {
    const { pass, call, watch, use } = await fixture();
    const load = () =>
      outcomesOf(call(KV.Put, { key, value: new Uint8Array(400_000) }), call(KV.Range, everything), watch());
    await use(share);
    const burst = load();
    await pass(1000);
    assert.deepEqual(burst, ["waiting", "waiting", "waiting"]);
    await use(0.3);
    assert.deepEqual(burst, ["ok", "ok", "ok"]);
    await use(share);
    const persistent = load();
    await pass(10_000);
    for (const outcome of persistent) assert.match(outcome, /memory limit reached/);
  });
}

test("health probes, lease requests and deletes are served while puts wait for memory", async () => {
  const { cluster, pass, call, use } = await fixture();
  await use(0.9);
  const { id } = await cluster.finish(call(Lease.LeaseGrant, { ttl: 60 }));
  const probe = call(KV.Range, { key: keyBytes("/registry/health") });
  const outcomes = outcomesOf(
    call(KV.Put, { key }),
    probe,
    call(KV.DeleteRange, everything),
    call(Lease.LeaseRevoke, { id }),
  );
  await pass(200);
  assert.deepEqual(outcomes, ["waiting", "ok", "ok", "ok"]);
});

test("a write that is cancelled while it waits is never executed; one cancelled after its submission reports its real result", async () => {
  const { member, pass, call, use } = await fixture();
  const early = new AbortController();
  const late = new AbortController();
  const codes: number[] = [];
  member.admission.addObserver((_request, { code }) => void codes.push(code));
  const { replicatedLog } = member.log;
  const propose = replicatedLog.propose.bind(replicatedLog);
  replicatedLog.propose = (...submission) => {
    late.abort();
    return propose(...submission);
  };
  await use(0.9);
  outcomesOf(
    call(KV.Put, { key: keyBytes("early") }, early.signal),
    call(KV.Put, { key: keyBytes("late") }, late.signal),
  );
  await pass(100);
  early.abort();
  await use(0.3);
  assert.deepEqual(codes, [1, 0]);
  assert.deepEqual(
    ["early", "late"].map((name) => member.store.get(keyBytes(name)) !== undefined),
    [false, true],
  );
});

test("a rate-limited call without a token is rejected if authentication is enabled while it waits", async () => {
  const { cluster, pass, call } = await fixture();
  await cluster.finish(call(Auth.UserAdd, { name: "root", password: "secret" }));
  await cluster.finish(call(Auth.UserGrantRole, { user: "root", role: "root" }));
  await cluster.finish(call(Quota.RateLimitSet, { name: "default", writeBytes: 100 }));
  await cluster.finish(call(KV.Put, { key, value: new Uint8Array(400) }));
  const grant = outcomesOf(call(Lease.LeaseGrant, { ttl: 60 }));
  await pass(200);
  await cluster.finish(call(Auth.AuthEnable, {}));
  assert.deepEqual(grant, ["waiting"]);
  await pass(4000);
  assert.deepEqual(grant, ["etcdserver: user name is empty"]);
});
