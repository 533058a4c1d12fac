/** Tests `ls`, `export`, `import`, `diff` and `get --from`, against this server and against Go's etcd. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { RawClient, services } from "@etcd-ts/client";
import fc from "fast-check";
import { bin, skipWithout } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { type DataServer, numberedMap, startDataServer } from "./data-server.ts";

const requestBytesMax = 50_000;

/**
 * Runs `action` once, just before a client in this process calls the RPC `path`. The first `skips` such calls are
 * ignored.
 */
function beforeRequest(
  t: TestContext,
  { path, skips = 0 }: { path: string; skips?: number },
  action: () => Promise<unknown>,
) {
  const { call } = RawClient.prototype;
  let seen = 0;
  const mocked = t.mock.method(
    RawClient.prototype,
    "call",
    async function (this: RawClient, ...args: Parameters<typeof call>) {
      if (args[0].path === path && seen++ === skips) {
        mocked.mock.restore();
        await action();
      }
      return call.apply(this, args);
    },
  );
}

/** The server that the currently running group of tests uses. */
let etcd: DataServer;

function useServer(binary: string): void {
  before(async () => {
    etcd = await startDataServer({ binary, flags: [`--max-request-bytes=${requestBytesMax}`, "--bcrypt-cost=4"] });
  });
  after(() => etcd.stop());
}

for (const [server, binary] of Object.entries({ "this server": bin("etcd"), "Go's etcd": "etcd" })) {
  describe(`import against ${server}`, { skip: skipWithout(binary) }, () => {
    useServer(binary);

    test("any keys and values survive export and import", async () => {
      const bytes = fc.oneof(fc.uint8Array(), fc.string({ unit: "binary" })).map((one) => Buffer.from(one));
      const content = async () => (await etcd.range("p")).kvs.map(({ key, value }) => [key.join(), value.join()]);

      const property = fc.asyncProperty(fc.array(fc.tuple(bytes, bytes)), async (pairs) => {
        await Promise.all(
          pairs.map(([key, value]) => etcd.client.call(services.KV.Put, { key: Buffer.of(0x70, ...key), value })),
        );
        const expected = await content();
        const exported = await etcd.ctl("export p");

        await etcd.ctl("del --prefix p");
        await etcd.ctl("import -", exported);
        assert.deepEqual(await content(), expected);
        assert.equal(await etcd.ctl("diff -", exported), "");
      });
      await fc.assert(property, { numRuns: 15 });
    });

    test("an import writes only what differs, and deletes only with --prune under a prefix that the file covers", async () => {
      await etcd.ctl("import -", "i/same: 1\ni/changed: 1\ni/extra: 1\ni0: outside");
      const file = "i/same: 1\ni/changed: 2\ni/new: 3";
      const preview = await etcd.ctl("import - --dry-run --prune --prefix i/", file);
      assert.match(preview, /^~ "i\/changed" "1" -> "2"\n- "i\/extra" "1"\n\+ "i\/new" "3"\nDry run/);

      assert.match(
        await etcd.ctl("import -", file),
        /^Imported atomically.*1 created, 1 updated, 0 deleted, 1 unchanged/,
      );
      assert.equal((await etcd.range("i/same")).kvs[0]?.version, 1);

      assert.match((await etcd.run("import - --prune", file)).stderr, /needs --prefix/);
      assert.match((await etcd.run("import - --prune --prefix=", file)).stderr, /add --all/);
      assert.match((await etcd.run("import - --prune --prefix i0", file)).stderr, /no key with the prefix/);
      const [, firstKey] = (await etcd.ctl("export i/")).split("\n");
      assert.match((await etcd.run("import - --prune --prefix i/", firstKey)).stderr, /cannot prune.*may be cut off/);
      for (const partial of ["export i/s", "get i/ --prefix --limit 1 -w json"]) {
        assert.match((await etcd.run("import - --prune --prefix i/", await etcd.ctl(partial))).stderr, /cannot prune/);
      }

      assert.match(await etcd.ctl("import - --prune --prefix i/", file), /1 deleted, 3 unchanged/);
      assert.equal((await etcd.range("i")).count, 4);
    });

    test("an invalid or oversized value at the end of a file fails the import before anything is written", async () => {
      for (const value of ["[1]", "x".repeat(2 * requestBytesMax)]) {
        const { stderr } = await etcd.run("import -", `${numberedMap("v/", 300)}v/z: ${value}`);
        assert.match(stderr, /line 301: the value of "v\/z"/);
        assert.equal((await etcd.range("v/")).count, 0);
      }
    });

    test("a concurrent write to a key cancels a small import, and makes a large import skip that key", async (t) => {
      for (const { count, written, message } of [
        { count: 5, written: 1, message: /nothing was imported/ },
        { count: 300, written: 300, message: /"c\/0003" skipped: another client.*not atomically/s },
      ]) {
        await etcd.ctl("del --prefix c/");
        beforeRequest(t, services.KV.Txn, () => etcd.ctl("put c/0003 concurrent"));
        const { code, stdout, stderr } = await etcd.run("import -", numberedMap("c/", count));

        assert.match(stdout + stderr, message);
        assert.deepEqual([code, (await etcd.range("c/")).count], [1, written]);
        assert.equal(await etcd.ctl("get c/0003 --print-value-only"), "concurrent\n");
      }
    });

    test("a value too large for a transaction is imported only with --allow-unguarded, which still preserves a concurrent write", async (t) => {
      const key = "k".repeat(200);
      const file = `${key}: ${"x".repeat(requestBytesMax - 250)}`;

      const refused = await etcd.run("import -", file);
      assert.match(refused.stderr, /too large for a transaction; .* --allow-unguarded/);
      assert.deepEqual([refused.code, (await etcd.range(key)).count], [1, 0]);

      beforeRequest(t, services.KV.Put, () => etcd.ctl(`put ${key} concurrent`));
      const allowed = await etcd.run("import - --allow-unguarded", file);
      assert.match(allowed.stderr, /^Warning: the value of "k+" is too large for a transaction/);
      assert.equal(allowed.code, 1);
      assert.equal(await etcd.ctl(`get ${key} --print-value-only`), "concurrent\n");
      assert.match(await etcd.ctl("import - --allow-unguarded", file), /1 updated/);
    });

    test("an interrupted import is finished by running it again", async (t) => {
      const file = numberedMap("r/", 300);
      beforeRequest(t, { ...services.KV.Txn, skips: 2 }, () => Promise.reject(new Error("connection lost")));

      assert.match((await etcd.run("import -", file)).stderr, /stopped after 256 keys; run it again/);
      assert.match(await etcd.ctl("import -", file), /44 created, 0 updated, 0 deleted, 256 unchanged/);
    });

    test("import skips leased keys by default, keeps them leased with --leased ttl, and detaches them with --leased permanent", async () => {
      const leases = async () => (await etcd.range("t/")).kvs.map(({ lease }) => lease);
      await etcd.client.call(services.Lease.LeaseGrant, { id: 7n, ttl: 600 });
      for (const key of ["t/a", "t/b"]) await etcd.ctl(`put ${key} 1 --lease 7`);
      const exported = await etcd.ctl("export t/");
      const withoutTtl = await etcd.ctl("get t/ --prefix -w json");

      assert.match(await etcd.ctl("import - --prune --prefix t/", "t/a: 2"), /lease in the cluster.*2 skipped/s);
      assert.match(await etcd.ctl("import - --leased ttl", "t/a: 2"), /1 updated/);
      assert.deepEqual(await leases(), [7n, 7n]);

      await etcd.ctl("lease revoke 7");
      assert.match(await etcd.ctl("import -", exported), /lease in the file.*2 skipped/s);
      assert.match(await etcd.ctl("import - --leased ttl", withoutTtl), /lacks the TTL.*2 skipped/s);

      await etcd.ctl("import - --leased ttl", exported);
      const [id = 0n, other] = await leases();
      assert.equal(other, id);
      assert.equal((await etcd.client.call(services.Lease.LeaseTimeToLive, { id })).grantedTtl, 600);
      assert.match(await etcd.ctl("import - --leased ttl", exported), /^Nothing to import/);

      // Only a key that differs loses its lease.
      for (const same of [exported, "t/a: 1"]) {
        assert.match(await etcd.ctl("import - --leased permanent", same), /^Nothing to import/);
      }
      await etcd.ctl("import - --leased permanent", "t/a: 3\nt/b: 1");
      assert.deepEqual(await leases(), [0n, id]);
    });
  });

  describe(`ls, export and diff against ${server}`, { skip: skipWithout(binary) }, () => {
    useServer(binary);

    test("ls lists one directory level with key counts, and prints the same for the cluster and for an export", async () => {
      await etcd.ctl("import -", `${numberedMap("l/big/", 100)}l/big: 1\nl/big0: 1\nl/small/a/b: 1\n"l/\\e": 1`);

      const expected = '"l/\\x1b"\nl/big\nl/big/\t100 keys\nl/big0\nl/small/\t1 key\n';
      assert.equal(await etcd.ctl("ls l/"), expected);
      assert.match(await etcd.ctl("ls l/ --hex"), /^\\x6c\\x2f/);
      assert.equal(await etcd.ctl("ls l"), expected);
      assert.equal(await etcd.ctl("ls l/ --from -", await etcd.ctl("export")), expected);
      assert.equal(await etcd.ctl("ls -r l/s"), "l/small/a/b\n");
      assert.equal(await etcd.ctl("ls l/small/ -w json"), '{"prefix":"l/small/a/","keys":1}\n');
    });

    test("an export is consistent despite concurrent deletes, and its file has mode 0600 and survives a later failed export", async (t) => {
      const dir = freshDirectory(t);
      const path = join(dir, "keys.jsonl");
      await etcd.ctl("import -", numberedMap("e/", 100));

      beforeRequest(t, { ...services.KV.Range, skips: 2 }, () => etcd.ctl("del --prefix e/"));
      assert.match(await etcd.ctl(`export e/ -o ${path}`), /^Exported 100 keys/);
      assert.equal(statSync(path).mode & 0o777, 0o600);

      assert.match((await etcd.run(`export e/ --rev 999999 -o ${path}`)).stderr, /future revision/);
      assert.deepEqual(readdirSync(dir), ["keys.jsonl"]);
      assert.equal(await etcd.ctl(`ls --from ${path}`), "e/\t100 keys\n");
    });

    test("diff compares text line by line, and exits with 0 if equal, 1 if different, and 2 on an error", async () => {
      const { revision } = JSON.parse(await etcd.ctl("import - -w json", 'd/a: "x\\ny"\nd/b: 1'));
      assert.equal(await etcd.ctl("diff -", "d/b: 1"), "");
      assert.equal((await etcd.run("diff - @now", "d/b: 2")).stdout, '~ "d/b" "2" -> "1"\n');

      const stdout = '~ "d/a"\n    x\n  - y\n  + z\n- "d/b" "1"\n';
      assert.deepEqual(await etcd.run("diff - --prefix d/", 'd/a: "x\\nz"'), { code: 1, stdout, stderr: "" });

      await etcd.ctl("put d/b 2");
      const change = JSON.parse((await etcd.run(`diff @${revision} http://${etcd.endpoint} -w json`)).stdout);
      assert.deepEqual([change.action, change.old.value, change.new.value], ["update", "1", "2"]);

      for (const line of ["diff", "diff missing.jsonl", "diff - --unknown", "diff -", "diff @999999", "diff @x"]) {
        assert.equal((await etcd.run(line)).code, 2, line);
      }
    });

    test("diff --decode reports a changed Secret without showing it", async () => {
      await etcd.ctl("put /registry/secrets/a/b old-password");
      const file = "/registry/secrets/a/b: new-password";

      const masked = await etcd.run("diff - --decode", file);
      assert.match(masked.stdout, /differ only in masked/);
      assert.doesNotMatch(masked.stdout, /password/);
      assert.match(
        (await etcd.run("diff - --decode --show-secrets", file)).stdout,
        /- old-password\n {2}\+ new-password/,
      );
    });

    test("export, ls and get with --from SNAPSHOT print the same as against the cluster, and get rejects a corrupt snapshot", async (t) => {
      const path = join(freshDirectory(t), "snapshot.db");
      const { revision } = JSON.parse(await etcd.ctl("import - -w json", "s/a: 3\ns/b: 1\ns/c: 2\ns/gone: 1"));
      await etcd.client.call(services.Lease.LeaseGrant, { id: 8n, ttl: 600 });
      for (const line of ["del s/gone", "put s/b 4", "put s0 1 --lease 8", `snapshot save ${path}`])
        await etcd.ctl(line);

      const options = [
        "--order DESCEND --limit 2",
        "--sort-by VALUE",
        "--keys-only",
        `--rev ${revision}`,
        `--max-mod-rev ${revision}`,
      ];
      for (const line of [
        "export",
        "ls",
        "get s/a",
        "get s/gone",
        "get s/a s/c",
        ...options.map((one) => `get s/ --prefix ${one}`),
      ]) {
        assert.equal(await etcd.ctl(`${line} --from ${path}`), await etcd.ctl(line), line);
      }

      await etcd.ctl("del s/a");
      assert.match(await etcd.ctl(`rollback s/ --from ${path}`), /1 created, 0 updated, 0 deleted/);
      assert.equal(await etcd.ctl(`diff ${path}`), "");
      assert.match(
        (await etcd.run("rollback s/ --from -", await etcd.ctl("export s/a"))).stderr,
        /not an export of all keys/,
      );

      const content = readFileSync(path);
      content[content.indexOf("s/gone")]! ^= 1;
      writeFileSync(path, content);
      assert.match((await etcd.run(`get s/a --from ${path}`)).stderr, /does not match its SHA-256/);
    });

    test("import, diff, ls and export need permission only for the keys that they access", async () => {
      const grants = ["readwrite x/", "readwrite z/", "read s"].map(
        (grant) => `role grant-permission app --prefix ${grant}`,
      );
      for (const name of ["root", "app"]) {
        for (const line of [`user add ${name}:pw`, `role add ${name}`, `user grant-role ${name} ${name}`])
          await etcd.ctl(line);
      }
      for (const line of [...grants, "auth enable"]) await etcd.ctl(line);

      const file = "x/a: 1\nz/a: 2";
      assert.match(await etcd.ctl("--user app:pw import -", file), /^Imported atomically/);
      assert.equal(await etcd.ctl("--user app:pw diff -", file), "");
      assert.equal(await etcd.ctl("--user app:pw ls x/"), "x/a\n");
      assert.match(await etcd.ctl("--user app:pw import - --prune --prefix x/", "x/b: 1"), /1 deleted/);

      // Without a password in --user, etcdctl prompts for one. That prompt must not end up in the export.
      const exported = await etcd.ctl("--user app export s", "pw\n");
      assert.match(exported, /"ttl":600/);
      assert.equal(await etcd.ctl("--user app:pw diff -", exported), "");

      for (const line of ["export", "ls", "import -"]) {
        assert.match(
          (await etcd.run(`--user app:pw ${line}`, "s/a: 9")).stderr,
          /permission denied: limit the command/,
        );
      }
    });
  });
}
