/** Tests `etcdctl rollback` against this server and against Go's etcd, both with small request limits. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { EtcdClient, services } from "@etcd-ts/client";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { WatchCreateRequest } from "@etcd-ts/proto";
import { bin, eventually, ServerProcess, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";

const ownBinary = bin("etcd");
const requestBytesMax = 20_000;
const flags = ["--max-txn-ops", "10", "--max-request-bytes", String(requestBytesMax)];
const bytes = (text: string | Uint8Array) => (typeof text === "string" ? Buffer.from(text, "latin1") : text);

async function startServer(binary: string, more: readonly string[] = []) {
  const server = await ServerProcess.start({ binary, flags: [...flags, ...more] });
  const client = new EtcdClient({ endpoints: server.endpoint });
  const rangeOf = (prefix: string) => ({ key: bytes(prefix), rangeEnd: bytes(`${prefix}\xff\xff`) });
  return {
    client,
    put: async (key: string, value: string | Uint8Array, lease = 0n) =>
      (await client.call(services.KV.Put, { key: bytes(key), value: bytes(value), lease })).header!.revision,
    remove: (prefix: string) => client.call(services.KV.DeleteRange, rangeOf(prefix)),
    contentOf: async (prefix: string) =>
      (await client.call(services.KV.Range, rangeOf(prefix))).kvs.map(({ key, value, lease }) =>
        [Buffer.from(key).toString("latin1"), Buffer.from(value).toString("latin1"), lease].join(" "),
      ),
    async rollback(...args: (string | number)[]) {
      const words = ["--endpoints", server.endpoint, "--command-timeout=60s", "rollback", ...args.map(String)];
      const { code, stdout, stderr } = await runInProcess({ args: words });
      return { code, stdout: Buffer.from(stdout).toString(), stderr };
    },
    async stop() {
      client.close();
      await server.stop();
    },
  };
}

for (const binary of [ownBinary, "etcd"]) {
  const skip = skipWithout(binary);
  describe(`rollback against ${binary === "etcd" ? "Go's etcd" : "this server"}`, { skip }, () => {
    let etcd: Awaited<ReturnType<typeof startServer>>;
    before(async () => {
      etcd = await startServer(binary);
    });
    after(() => etcd.stop());

    test("rollback --dry-run prints a quoted diff and changes nothing, and a real rollback restores only the prefix", async () => {
      await etcd.put("a/same", "1");
      await etcd.put("a/\xff\n", "\x1b[0m");
      const revision = await etcd.put("a/changed", "old");
      const wanted = await etcd.contentOf("a/");
      await etcd.remove("a/\xff");
      await etcd.put("a/changed", "new");
      await etcd.put("a/added", "");
      await etcd.put("a0", "outside");
      const changed = await etcd.contentOf("a/");
      const diff = '- "a/added" ""\n~ "a/changed" "new" -> "old"\n+ "a/\\xff\\n" "\\x1b[0m"\n';
      assert.equal(
        (await etcd.rollback("a/", "--to-revision", revision, "--dry-run")).stdout.split("Dry run")[0],
        diff,
      );
      assert.deepEqual(await etcd.contentOf("a/"), changed);
      const done = JSON.parse((await etcd.rollback("a/", "--to-revision", revision, "-w", "json")).stdout);
      assert.equal(done.revision, done.from_revision + 1, "a small rollback is one transaction");
      assert.deepEqual(await etcd.contentOf("a/"), wanted);
      assert.deepEqual(await etcd.contentOf("a0"), ["a0 outside 0"]);
      assert.match((await etcd.rollback("a/", "--to-revision", revision)).stdout, /^Nothing to roll back/);
    });

    test("rollback restores more data than fits in one transaction, and a value so large that it needs a plain put", async () => {
      await Promise.all(Array.from({ length: 150 }, (_, i) => etcd.put(`b/${i}`, "v".repeat(40 * i))));
      const longKey = `b/${"k".repeat(200)}`;
      const revision = await etcd.put(longKey, "x".repeat(requestBytesMax - longKey.length - 50));
      const wanted = await etcd.contentOf("b/");
      await etcd.remove("b/");
      assert.match((await etcd.rollback("b/", "--to-revision", revision)).stdout, /: 151 created, 0 updated/);
      assert.deepEqual(await etcd.contentOf("b/"), wanted);
    });

    test("rollback --include-leased reattaches keys to their leases; a key whose lease is gone needs --restore-expired", async () => {
      for (const id of [1n, 2n]) await etcd.client.call(services.Lease.LeaseGrant, { id, ttl: 600 });
      await etcd.put("c/alive", "1", 1n);
      const revision = await etcd.put("c/gone", "2", 2n);
      await etcd.remove("c/");
      await etcd.client.call(services.Lease.LeaseRevoke, { id: 2n });
      const { stdout } = await etcd.rollback("c/", "--to-revision", revision, "--include-leased");
      assert.match(stdout, /! "c\/gone" skipped: its lease 0000000000000002 no longer exists/);
      assert.deepEqual(await etcd.contentOf("c/"), ["c/alive 1 1"]);
      await etcd.rollback("c/", "--to-revision", revision, "--restore-expired");
      assert.deepEqual(await etcd.contentOf("c/"), ["c/alive 1 1", "c/gone 2 0"]);
    });

    test("rollback neither deletes nor recreates keys with a live lease, such as locks, without --include-leased", async () => {
      await etcd.client.call(services.Lease.LeaseGrant, { id: 3n, ttl: 600 });
      await etcd.put("f/config", "1");
      const revision = await etcd.put("f/released", "", 3n);
      await etcd.remove("f/");
      await etcd.put("f/held", "", 3n);
      const { code, stdout } = await etcd.rollback("f/", "--to-revision", revision);
      assert.match(stdout, /! "f\/held" skipped: its lease 0+3 is live.*1 created, 0 updated, 0 deleted, 2 skipped/s);
      assert.deepEqual([code, await etcd.contentOf("f/")], [0, ["f/config 1 0", "f/held  3"]]);
      await etcd.rollback("f/", "--to-revision", revision, "--include-leased");
      assert.deepEqual(await etcd.contentOf("f/"), ["f/config 1 0", "f/released  3"]);
    });

    test("rollback does not overwrite a key that another client writes while it runs", async () => {
      await Promise.all(Array.from({ length: 40 }, (_, i) => etcd.put(`d/${i}`, "old")));
      const revision = await etcd.put("d/z", "old");
      await etcd.remove("d/");
      // Race with the rollback: as soon as it writes its first key, write to the key that it restores last.
      const watch = etcd.client.stream(services.Watch.Watch);
      await watch.send({ createRequest: WatchCreateRequest.create({ key: bytes("d/0") }) });
      const responses = watch[Symbol.asyncIterator]();
      await responses.next();
      const raced = responses.next().then(() => etcd.put("d/z", "concurrent"));
      const { code, stdout } = await etcd.rollback("d/", "--to-revision", revision);
      await raced;
      await responses.return?.();
      assert.deepEqual(await etcd.contentOf("d/z"), ["d/z concurrent 0"]);
      assert.equal(code, stdout.includes('! "d/z" skipped: another client') ? 1 : 0);
      assert.equal((await etcd.contentOf("d/")).length, 41);
    });

    test("rollback fails with advice for a missing, future or compacted revision, and for an empty prefix without --all", async () => {
      const revision = await etcd.put("e/1", "1");
      await etcd.client.call(services.KV.Compact, { revision });
      assert.match((await etcd.rollback("e/")).stderr, /needs --to-revision/);
      assert.match(
        (await etcd.rollback("e/", "--to-revision", revision + 9)).stderr,
        /future revision: the cluster is at/,
      );
      assert.match((await etcd.rollback("e/", "--to-revision", 1)).stderr, /compacted: .* --from URL/);
      assert.match((await etcd.rollback("", "--to-revision", revision)).stderr, /add --all/);
      await etcd.remove("a");
      assert.match((await etcd.rollback("", "--to-revision", revision, "--all")).stdout, /: 4 created/);
    });
  });
}

test("a rollback succeeds if its result fits the prefix quota, and otherwise changes nothing", async (t) => {
  const etcd = await startServer(ownBinary);
  t.after(() => etcd.stop());
  const fill = (name: string) => Promise.all(Array.from({ length: 30 }, (_, i) => etcd.put(`q/${name}/${i}`, "v")));
  const setQuota = (maxKeys: number) => etcd.client.call(services.Quota.QuotaSet, { prefix: bytes("q/"), maxKeys });
  const revision = Math.max(...(await fill("1")));
  const wanted = await etcd.contentOf("q/");
  await etcd.remove("q/");
  await fill("2");
  const changed = await etcd.contentOf("q/");
  await setQuota(29);
  const refused = await etcd.rollback("q/", "--to-revision", revision);
  assert.match(refused.stderr, /prefix "q\/" would hold 30 keys, and its quota is 29: nothing was changed/);
  assert.deepEqual(await etcd.contentOf("q/"), changed);
  await setQuota(30);
  assert.equal((await etcd.rollback("q/", "--to-revision", revision)).code, 0);
  assert.deepEqual(await etcd.contentOf("q/"), wanted);
});

test("rollback --from rejects another cluster's backup, unless --allow-unrelated is given", async (t) => {
  const folder = `file://${freshDirectory(t)}`;
  const start = async (name: string, archive: string) => {
    const etcd = await startServer(ownBinary, ["--backup-url", `${folder}/${archive}`, "--backup-interval", "50ms"]);
    t.after(() => etcd.stop());
    await etcd.put("k", name);
    await etcd.put("k", "changed");
    const timeline = await eventually("the changes are archived", async () => {
      const status = await etcd.client.call(services.Backup.Status, {});
      return status.newestRestorable?.revision === 3 ? status.timeline : undefined;
    });
    return { ...etcd, timeline };
  };
  const [production, neighbour] = await Promise.all([start("production", "shared"), start("neighbour", "shared")]);
  await start("staging", "staging");
  const from = (...args: string[]) => production.rollback("k", "--to-revision", 2, "--from", ...args);
  assert.match((await from(`${folder}/staging`)).stderr, /not a backup of this cluster.*--allow-unrelated/);
  assert.match((await from(`${folder}/shared`, "--timeline", neighbour.timeline)).stderr, /not part of this cluster's/);
  assert.deepEqual(await production.contentOf("k"), ["k changed 0"]);
  await from(`${folder}/shared`);
  assert.deepEqual(await production.contentOf("k"), ["k production 0"]);
  await from(`${folder}/staging`, "--allow-unrelated");
  assert.deepEqual(await production.contentOf("k"), ["k staging 0"]);
});
