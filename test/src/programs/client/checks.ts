/**
 * Checks of the TypeScript client against a real server. Each check uses its own keys, so that all of them can run on
 * one server, either etcd-ts or Go etcd.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { EtcdClient, type EtcdError, op } from "@etcd-ts/client";
import { coordinationChecks } from "./coordination-checks.ts";

/** A named check of one feature of the client. */
export interface ClientCheck {
  readonly name: string;
  readonly run: (client: EtcdClient, endpoint: string) => Promise<void>;
}

const prefixed = (prefix: string) => ({ prefix });

async function checkKeys(client: EtcdClient): Promise<void> {
  assert.equal(await client.get("k/none"), undefined);
  const first = await client.put("k/a", "1");
  const second = await client.put("k/a", new Uint8Array([0xff, 0]), { wantsPrevious: true });
  assert.equal(second.revision, first.revision + 1);
  assert.equal(second.previous?.value, "1");
  const entry = await client.get("k/a");
  assert.deepEqual([entry?.key, entry?.valueBytes, entry?.version], ["k/a", new Uint8Array([0xff, 0]), 2]);
  assert.equal((await client.get("k/a", { revision: first.revision }))?.value, "1");
  await client.put("k/b", JSON.stringify({ x: [1] }));
  assert.deepEqual((await client.get("k/b", { serializable: true }))?.json(), { x: [1] });
  const { entries, count, hasMore } = await client.getAll(prefixed("k/"), { limit: 1, descending: true });
  assert.deepEqual([entries.map(({ key }) => key), count, hasMore], [["k/b"], 2, true]);
  assert.deepEqual((await client.getAll({ from: "k/a", to: "k/b" })).count, 1);
  const { deletedCount, previous } = await client.delete(prefixed("k/"), { wantsPrevious: true });
  assert.deepEqual([deletedCount, previous.map(({ key }) => key)], [2, ["k/a", "k/b"]]);
  await assert.rejects(client.put("", "x"), { name: "EtcdError", code: "emptyKey", grpc: 3 });
}

async function checkPages(client: EtcdClient): Promise<void> {
  const names = Array.from({ length: 250 }, (_, index) => `p/${String(index).padStart(4, "0")}`);
  for (let at = 0; at < names.length; at += 100) {
    await client.do(...names.slice(at, at + 100).map((name) => op.put(name, name))).commit();
  }
  const seen: string[] = [];
  for await (const { key } of client.entries(prefixed("p/"), { pageSize: 60 })) {
    // All pages are read at one revision, so a key that is deleted meanwhile is still listed.
    if (seen.length === 0) await client.delete("p/0249");
    seen.push(key);
  }
  assert.deepEqual(seen, names);
  assert.equal(await client.count(prefixed("p/")), 249);
}

async function checkTransactions(client: EtcdClient): Promise<void> {
  const create = client
    .if({ key: "t/a", exists: false })
    .do(op.put("t/a", "1"))
    .else(op.get("t/a"), op.getAll(prefixed("t/")));
  const created = await create.commit();
  assert.ok(created.succeeded);
  assert.equal(created.results[0].revision, created.revision);
  const refused = await create.commit();
  assert.ok(!refused.succeeded);
  assert.deepEqual([refused.results[0]?.value, refused.results[1].count], ["1", 1]);
  const conditions = [
    { key: "t/a", value: "1", version: 1, modRevision: created.revision, lease: 0n },
    { key: "t/a", value: { not: "2" }, version: { above: 0 }, createRevision: { below: created.revision + 1 } },
  ];
  assert.equal(
    (
      await client
        .if(...conditions)
        .and({ prefix: "t/", version: 1 })
        .commit()
    ).succeeded,
    true,
  );
  assert.equal((await client.if({ key: "t/a", version: { below: 1 } }).commit()).succeeded, false);
}

async function checkOptimisticTransactions(client: EtcdClient): Promise<void> {
  const add = (): Promise<number> =>
    client.transact(async (attempt) => {
      const next = Number((await attempt.get("s/count")) ?? 0) + 1;
      attempt.put("s/count", String(next));
      assert.equal(await attempt.get("s/count"), String(next));
      return next;
    });
  const sums = await Promise.all(Array.from({ length: 20 }, add));
  assert.deepEqual(
    sums.sort((a, b) => a - b),
    Array.from({ length: 20 }, (_, index) => index + 1),
  );
}

async function checkWatches(client: EtcdClient): Promise<void> {
  const all = client.watch(prefixed("w/"), { wantsPrevious: true });
  const deletes = client.watch("w/a", { only: "delete" });
  const start = await all.started();
  await deletes.started();
  await client.put("w/a", "1");
  await client.put("w/a", "2");
  const { revision } = await client.delete("w/a");
  const seen: unknown[] = [];
  for await (const { type, key, value, previous, isCreated } of all) {
    seen.push([type, key, value, previous?.value, isCreated]);
    if (type === "delete") break;
  }
  assert.deepEqual(seen, [
    ["put", "w/a", "1", undefined, true],
    ["put", "w/a", "2", "1", false],
    ["delete", "w/a", "", "2", false],
  ]);
  assert.equal((await deletes.next()).value?.revision, revision);
  deletes.cancel();
  const again = client.watch("w/a", { startRevision: start + 1 });
  assert.equal((await again.next()).value?.value, "1");
  again.cancel();
  assert.deepEqual(await again.next(), { done: true, value: undefined });
  await client.compact(revision);
  await assert.rejects(client.watch("w/a", { startRevision: start + 1 }).next(), (error: EtcdError) => {
    assert.deepEqual([error.code, error.compactRevision], ["compacted", revision]);
    return true;
  });
}

async function checkLeases(client: EtcdClient): Promise<void> {
  const lease = await client.lease(3);
  await client.put("l/a", "x", { lease });
  assert.equal((await client.get("l/a"))?.lease, lease.id);
  // Wait longer than the TTL, so that only keep-alives can preserve the lease.
  const gone = client.watch("l/a", { only: "delete" });
  const first = await Promise.race([gone.next(), new Promise((resolve) => setTimeout(resolve, 4_500, "alive"))]);
  assert.equal(first, "alive");
  assert.equal(lease.isHeld, true);
  await lease.revoke();
  assert.deepEqual([lease.isHeld, lease.signal.reason.code], [false, "leaseNotFound"]);
  assert.equal(await client.get("l/a"), undefined);
  gone.cancel();
}

async function checkLocks(client: EtcdClient, endpoint: string): Promise<void> {
  using other = new EtcdClient({ endpoints: endpoint });
  let holders = 0;
  const revisions: number[] = [];
  const work = (from: EtcdClient): Promise<void> =>
    from.withLock("lock", async (lock) => {
      assert.equal(++holders, 1);
      revisions.push(lock.revision);
      assert.equal((await from.if(lock.guard).do(op.put("guarded", "x")).commit()).succeeded, true);
      assert.equal(await client.tryLock("lock"), undefined);
      holders--;
    });
  await Promise.all([client, other, client, other, client].map(work));
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  const held = await client.lock("lock");
  await assert.rejects(other.lock("lock", { timeoutMs: 50 }), { code: "deadlineExceeded" });
  await held.release();
  assert.equal((await client.if(held.guard).commit()).succeeded, false);
  assert.equal(await client.count(prefixed("lock/")), 0);
}

async function checkElections(client: EtcdClient): Promise<void> {
  const election = client.election("boss");
  assert.equal(await election.leader(), undefined);
  const seen: string[] = [];
  const watching = (async () => {
    for await (const { value } of election.observe()) if (seen.push(value) === 3) return;
  })();
  const first = await election.campaign("one");
  const second = election.campaign("two");
  while (seen.length < 1) await client.get("boss");
  await first.proclaim("one again");
  while (seen.length < 2) await client.get("boss");
  await first.resign();
  await assert.rejects(first.proclaim("late"), { code: "electionNotLeader" });
  assert.ok((await second).revision > first.revision);
  await watching;
  assert.deepEqual(seen, ["one", "one again", "two"]);
  await (await second).resign();
}

async function checkNamespaces(client: EtcdClient): Promise<void> {
  const app = client.namespace("n/").namespace("app/");
  const watcher = app.watch(prefixed(""));
  await watcher.started();
  await app.put("x", "1");
  assert.equal((await client.get("n/app/x"))?.value, "1");
  assert.equal((await watcher.next()).value?.key, "x");
  watcher.cancel();
  assert.deepEqual(
    (await app.getAll(prefixed(""))).entries.map(({ key }) => key),
    ["x"],
  );
  assert.deepEqual((await app.getAll({ from: "" })).count, 1);
  assert.equal((await app.if({ key: "x", value: "1" }).do(op.delete("x")).commit()).succeeded, true);
}

async function checkMaintenance(client: EtcdClient, endpoint: string): Promise<void> {
  const { leader, version } = await client.maintenance.status({ endpoint });
  const members = await client.members.list();
  assert.deepEqual([members.map(({ id }) => id), version.startsWith("3.")], [[leader], true]);
  await client.syncEndpoints();
  assert.deepEqual(client.endpoints, members[0]?.clientUrls);
  const hash = createHash("sha256");
  let bytes = new Uint8Array();
  for await (const blob of client.maintenance.snapshot()) bytes = Buffer.concat([bytes, blob]);
  hash.update(bytes.subarray(0, -32));
  assert.deepEqual(hash.digest(), Buffer.from(bytes.subarray(-32)));
  assert.deepEqual(await client.maintenance.alarms(), []);
  assert.notEqual((await client.maintenance.hashKeys()).hash, 0);
  await client.maintenance.defragment();
}

async function checkAccess(client: EtcdClient, endpoint: string): Promise<void> {
  const { access } = client;
  await access.addUser("root", { password: "r00t" });
  await access.grantRole("root", { role: "root" });
  await access.addUser("ann", { password: "secret" });
  await access.addRole("reader");
  await access.permit("reader", { type: "read", target: prefixed("a/") });
  assert.deepEqual(
    (await access.permissionsOf("reader")).map(({ type }) => type),
    ["read"],
  );
  await access.grantRole("ann", { role: "reader" });
  await access.enable();
  using root = new EtcdClient({ endpoints: endpoint, auth: { username: "root", password: "r00t" } });
  using ann = new EtcdClient({ endpoints: endpoint, auth: { username: "ann", password: "secret" } });
  using wrong = new EtcdClient({ endpoints: endpoint, auth: { username: "ann", password: "x" } });
  try {
    assert.equal(await ann.get("a/b"), undefined);
    await assert.rejects(ann.put("a/b", "x"), { code: "permissionDenied" });
    await assert.rejects(wrong.get("a/b"), { code: "authFailed" });
    await assert.rejects(ann.watch("b").next(), { code: "permissionDenied" });
    const watcher = ann.watch("a/b");
    await watcher.started();
    await root.put("a/b", "y");
    assert.equal((await watcher.next()).value?.value, "y");
    watcher.cancel();
  } finally {
    await root.access.disable();
  }
}

/** All checks. The last one enables authentication while it runs, so they must run sequentially. */
export const clientChecks: readonly ClientCheck[] = [
  { name: "keys", run: checkKeys },
  { name: "pages", run: checkPages },
  { name: "transactions", run: checkTransactions },
  { name: "optimistic transactions", run: checkOptimisticTransactions },
  { name: "watches", run: checkWatches },
  { name: "leases", run: checkLeases },
  { name: "locks", run: checkLocks },
  { name: "elections", run: checkElections },
  { name: "namespaces", run: checkNamespaces },
  ...coordinationChecks,
  { name: "maintenance and members", run: checkMaintenance },
  { name: "users and roles", run: checkAccess },
];
