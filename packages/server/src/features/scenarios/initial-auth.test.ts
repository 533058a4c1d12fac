import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyBytes } from "@etcd-ts/proto";
import type { FullMember } from "../index.ts";
import type { InitialRoot } from "../initial-auth/index.ts";
import { type ClusterHost, FakeCluster, FakeJournalCluster } from "../testing/index.ts";

const withHash = (hash: string): InitialRoot => ({ hashPassword: () => Promise.resolve(hash) });

function memberOf({ member }: ClusterHost): FullMember {
  assert.ok(member !== undefined, "the host runs");
  return member;
}

function hasPublished({ membership, memberId }: FullMember): boolean {
  return (membership.member(memberId)?.clientUrls.length ?? 0) > 0;
}

function rootHashOf({ auth }: FullMember): string {
  return new TextDecoder().decode(auth.store.user("root")?.password);
}

async function run(cluster: FakeCluster, host: ClusterHost, root?: InitialRoot): Promise<FullMember> {
  cluster.morePorts = () => ({ initialAuth: { root } });
  return cluster.run(host);
}

/**
 * Starts one member for each element of `roots`, which is that member's initial root setting, or undefined for none.
 */
async function start(cluster: FakeCluster, roots: readonly (InitialRoot | undefined)[]): Promise<void> {
  const hosts = roots.map((_, at) => cluster.add(`m${at + 1}`));
  for (const [at, host] of hosts.entries()) await run(cluster, host, roots[at]);
}

/**
 * Waits until all members have published their client URLs, and fails if a member does so while authentication is
 * disabled.
 */
function untilSecured(cluster: FakeCluster): Promise<void> {
  return cluster.until(() => {
    const published = cluster.hosts.map(memberOf).filter(hasPublished);
    for (const { auth } of published) assert.ok(auth.store.isEnabled, "a member serves without authentication");
    return published.length === cluster.hosts.length;
  });
}

async function restartAll(cluster: FakeCluster, root: InitialRoot): Promise<void> {
  for (const host of cluster.hosts) await cluster.kill(host);
  for (const host of cluster.hosts) await run(cluster, host, root);
  await Promise.all(cluster.hosts.map((host) => cluster.finish(memberOf(host).published())));
}

for (const [log, Cluster] of Object.entries({ Raft: FakeCluster, "a journal": FakeJournalCluster })) {
  test(`on ${log}, members with different initial root passwords agree on one before any member serves clients`, async () => {
    const cluster = new Cluster();
    await start(cluster, ["one", "two", "three"].map(withHash));
    await untilSecured(cluster);

    const hashes = new Set(cluster.hosts.map(memberOf).map(rootHashOf));
    assert.match([...hashes].join(), /^(one|two|three)$/);
  });

  for (const stepsDone of [0, 1, 2, 3]) {
    test(`on ${log}, the setup of the root user continues after all members crash with ${stepsDone} steps done`, async () => {
      const cluster = new Cluster();
      await start(cluster, [{}, {}, {}]);
      const members = cluster.hosts.map(memberOf);
      const isDue = () => members.some(({ auth, leaderId }) => leaderId !== 0n && auth.store.revision > stepsDone);
      for (let round = 0; round < 20_000 && !isDue(); round++) await cluster.pass(1);
      assert.ok(isDue() && !members.some(hasPublished), "the crash interrupts the setup");

      for (const host of cluster.hosts) await cluster.kill(host);
      for (const host of cluster.hosts) await run(cluster, host, {});
      await untilSecured(cluster);
      for (const { auth } of cluster.hosts.map(memberOf))
        assert.equal(auth.store.user("root")?.options?.noPassword, true);
    });
  }

  test(`on ${log}, a restart with another initial password keeps root's password, and does not undo auth disable`, async () => {
    const cluster = new Cluster();
    const host = cluster.add("m1");
    const first = await run(cluster, host, withHash("first"));
    await untilSecured(cluster);
    const asRoot = { username: "root", authRevision: first.auth.store.revision };
    first.propose("authDisable", emptyBytes, assert.ifError, { by: asRoot });
    await cluster.until(() => !first.auth.store.isEnabled);

    await restartAll(cluster, withHash("second"));
    assert.equal(memberOf(host).auth.store.isEnabled, false);
    assert.equal(rootHashOf(memberOf(host)), "first");
  });
}

for (const position of [0, 1, 2]) {
  test(`member ${position + 1}, which alone lacks the initial root flags, serves only after slow peers enable authentication`, async () => {
    const cluster = new FakeCluster();
    const hashPassword = () => new Promise<string>((resolve) => cluster.clock.setTimer(20_000, () => resolve("slow")));
    await start(
      cluster,
      [0, 1, 2].map((at) => (at === position ? undefined : { hashPassword })),
    );
    await untilSecured(cluster);
  });
}

test("one member with the initial root flags enables authentication for all members that start together", async () => {
  const cluster = new FakeCluster();
  await start(cluster, [undefined, {}, undefined]);
  await untilSecured(cluster);
});

test("the initial root flags create no user in a cluster that has already served without authentication, even if it is empty", async () => {
  const cluster = new FakeCluster();
  await start(cluster, [undefined, undefined, undefined]);
  await cluster.until(() => cluster.hosts.map(memberOf).every(hasPublished));

  await restartAll(cluster, {});
  for (const { auth } of cluster.hosts.map(memberOf)) assert.deepEqual(auth.store.userNames(), []);
});
