/**
 * Tests logins on servers that share a fake journal: what the journal's tables contain, on which servers a token works,
 * and for how long.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { services } from "@etcd-ts/proto";
import { Metadata } from "@etcd-ts/wire";
import type { FullMember } from "../../features/index.ts";
import { FakeJournalCluster } from "../../features/testing/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { createCallers, registerV3 } from "./register-v3.ts";
import { plainPasswords } from "./testing/api-member.ts";

const { UserAdd, UserGrantRole, AuthEnable, Authenticate } = services.Auth;
const ttlMs = 10_000;

async function fixture() {
  const cluster = new FakeJournalCluster({ authTokenTtlSeconds: ttlMs / 1000 });
  const login = { passwords: plainPasswords, random: cluster.random, clock: cluster.clock, trustsCertificates: false };
  const start = async (name: string) => {
    const member = await cluster.run(cluster.add(name));
    await cluster.finish(member.published());
    return member;
  };
  const first = await start("a");
  const second = await start("b");
  const calls = registerV3({ unary() {}, stream() {} }, { member: first, log: silentLogger, login });
  const caller = {
    metadata: Metadata.empty,
    peer: { address: "test", tls: undefined },
    signal: new AbortController().signal,
  };
  const root = { name: "root", password: "secret" };
  await cluster.finish(calls.call(UserAdd, UserAdd.request.create(root), caller));
  await cluster.finish(calls.call(UserGrantRole, { user: "root", role: "root" }, caller));
  await cluster.finish(calls.call(AuthEnable, {}, caller));
  const pass = (ms: number) => cluster.finish(new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve)));
  return {
    cluster,
    first,
    second,
    start,
    pass,
    logIn: async () => (await cluster.finish(calls.call(Authenticate, root, caller))).token,
    userOf: (member: FullMember, token: string) => createCallers(member, login).tokens.requesterOf(token)?.username,
    tables: () => cluster.journal.tables.batches.map(({ data }) => String.fromCharCode(...data)).join(""),
  };
}

test("a token works on every server, and the journal's tables hold only its hash, which is not accepted as a token", async () => {
  const { first, second, pass, logIn, userOf, tables } = await fixture();
  const token = await logIn();
  await pass(200);
  assert.deepEqual([userOf(first, token), userOf(second, token)], ["root", "root"]);
  const [secret, index] = token.split(".");
  assert.ok(!tables().includes(secret!));
  const [digest] = /sha256:[\w+/]+=/.exec(tables())!;
  assert.ok(second.auth.tokens.has(`${digest}.${index}`));
  assert.equal(userOf(second, `${digest}.${index}`), undefined);
});

test("a newly added server accepts only tokens that were issued after it started", async () => {
  const { start, pass, logIn, userOf } = await fixture();
  const before = await logIn();
  const added = await start("c");
  const after = await logIn();
  await pass(200);
  assert.deepEqual([userOf(added, before), userOf(added, after)], [undefined, "root"]);
});

for (const [outageMs, user] of [
  [ttlMs / 2, "root"],
  [ttlMs + 1_000, undefined],
] as const) {
  test(`a token expires no later on a server that applies its login ${outageMs} ms late than on the other servers`, async () => {
    const { cluster, first, second, pass, logIn, userOf } = await fixture();
    const { clock } = cluster.hosts[1]!;
    clock.pause();
    const used = await logIn();
    const unused = await logIn();
    await pass(outageMs);
    clock.resume();
    await cluster.until(() => second.appliedIndex === first.appliedIndex);
    assert.equal(userOf(second, used), user);
    await pass(ttlMs / 2 + 1_000);
    assert.equal(userOf(second, unused), undefined);
    const fresh = await logIn();
    await pass(200);
    assert.equal(userOf(second, fresh), "root");
  });
}
