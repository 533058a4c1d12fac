/** Tests how long a token works on a Raft member that has missed its login. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { services } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import { type ClusterHost, FakeCluster } from "../../features/testing/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { createCallers, registerV3 } from "./register-v3.ts";
import { plainPasswords } from "./testing/api-member.ts";

const { UserAdd, UserGrantRole, AuthEnable, Authenticate } = services.Auth;
const ttlMs = 20_000;

async function fixture() {
  const cluster = await new FakeCluster({ authTokenTtlSeconds: ttlMs / 1000 }).found(3);
  const leader = cluster.leader!.member!;
  const absent = cluster.hosts.find((host) => host !== cluster.leader)!;

  const login = { passwords: plainPasswords, random: cluster.random, clock: cluster.clock, trustsCertificates: false };
  const calls = registerV3({ unary() {}, stream() {} }, { member: leader, log: silentLogger, login });
  const { signal } = new AbortController();
  const caller = { metadata: Metadata.empty, peer: { address: "test", tls: undefined }, signal };
  const root = { name: "root", password: "secret" };
  await cluster.finish(calls.call(UserAdd, UserAdd.request.create(root), caller));
  await cluster.finish(calls.call(UserGrantRole, { user: "root", role: "root" }, caller));
  await cluster.finish(calls.call(AuthEnable, {}, caller));

  return {
    cluster,
    absent,
    pass: (ms: number) => cluster.finish(new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve))),
    caughtUp: () => cluster.until(() => absent.member!.appliedIndex === leader.appliedIndex),
    logIn: async () => (await cluster.finish(calls.call(Authenticate, root, caller))).token,
    userOf: (token: string) => createCallers(absent.member!, login).tokens.requesterOf(token)?.username,
  };
}

/** Each absence begins when it is called, and returns the function that ends it. */
const absences: Record<string, (cluster: FakeCluster, host: ClusterHost) => Promise<() => unknown>> = {
  down: async (cluster, host) => {
    await cluster.kill(host);
    return () => cluster.run(host);
  },
  partitioned: async ({ network }, host) => {
    const carry = network.carry.bind(network);
    network.carry = (message) => message.to === host.member!.memberId || carry(message);
    return () => Object.assign(network, { carry });
  },
};

for (const [absence, begin] of Object.entries(absences)) {
  test(`a member that was ${absence} accepts the recent tokens that it has missed, but revives none`, async () => {
    const { cluster, absent, pass, caughtUp, logIn, userOf } = await fixture();
    const end = await begin(cluster, absent);
    const expired = await logIn();
    await pass(0.6 * ttlMs);
    const recent = await logIn();
    const unused = await logIn();
    await pass(0.6 * ttlMs);

    await end();
    await caughtUp();
    assert.deepEqual([userOf(expired), userOf(recent)], [undefined, "root"]);

    await pass(0.6 * ttlMs);
    assert.equal(userOf(unused), undefined);
  });
}

test("a member that crashes just after a login does not revive its token from its own WAL", async () => {
  const { cluster, absent, pass, caughtUp, logIn, userOf } = await fixture();
  const token = await logIn();
  await caughtUp();
  await cluster.kill(absent);
  await pass(1.2 * ttlMs);

  await cluster.run(absent);
  await caughtUp();
  assert.equal(userOf(token), undefined);
});
