/** Tests how `export`, `diff`, `get` and `ls` handle common mistakes in naming their source or output. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { bin } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { type DataServer, startDataServer } from "./data-server.ts";

describe("mistakes with data commands", () => {
  let etcd: DataServer;

  before(async () => {
    etcd = await startDataServer({ binary: bin("etcd"), flags: [] });
    await etcd.ctl("put app/a 1");
  });
  after(() => etcd.stop());

  test("an export overwrites an ordinary file, but not a snapshot", async (t) => {
    const path = join(freshDirectory(t), "nightly");
    for (const content of ["", "earlier"]) {
      writeFileSync(path, content);
      assert.match(await etcd.ctl(`export -o ${path}`), /^Exported 1 key/);
    }

    await etcd.ctl(`snapshot save ${path}`);
    const snapshot = readFileSync(path);
    assert.match((await etcd.run(`export --from ${path} -o ${path}`)).stderr, /would overwrite the snapshot/);
    assert.deepEqual(readFileSync(path), snapshot);
  });

  test("an export refuses a named pipe or a folder as its output", async (t) => {
    const dir = freshDirectory(t);
    const pipe = join(dir, "pipe");
    execFileSync("mkfifo", [pipe]);

    for (const path of [pipe, dir]) assert.match((await etcd.run(`export -o ${path}`)).stderr, /a regular file/);
    assert.ok(statSync(pipe).isFIFO());
  });

  test("an export to a file warns if its prefix matches nothing", async (t) => {
    const { stderr } = await etcd.run(`export typo/ -o ${join(freshDirectory(t), "keys")}`);
    assert.equal(stderr, "Warning: no key has this prefix\n");
  });

  test("an export with no keys overwrites an existing non-empty export file only with --allow-empty", async (t) => {
    const path = join(freshDirectory(t), "keys");
    await etcd.ctl(`export app/ -o ${path}`);
    const earlier = readFileSync(path);

    for (const line of ["export typo/", "export --rev 1"]) {
      const { code, stderr } = await etcd.run(`${line} -o ${path}`);
      assert.match(stderr, /was left as it is; .* --allow-empty/);
      assert.deepEqual([code, readFileSync(path)], [1, earlier]);
    }

    assert.match(await etcd.ctl(`export typo/ -o ${path} --allow-empty`), /^Exported 0 keys/);
    assert.match(await etcd.ctl(`export typo/ -o ${path}`), /^Exported 0 keys/);
  });

  test("--prune with a prefix that lacks its slash does not delete the folder's neighbors", async () => {
    for (const key of ["/app/old", "/apple"]) await etcd.ctl(`put ${key} 1`);
    const prune = "import - --prune --prefix /app";
    assert.match((await etcd.run(prune, '{"/app/a":"1"}')).stderr, /also delete "\/apple".*"\/app\/"/);
    assert.match(await etcd.ctl(`${prune}/`, '{"/app/a":"1"}'), /1 deleted/);
    assert.match(await etcd.ctl(prune, '{"/app/a":"1","/app-b":"1"}'), /1 deleted/);
  });

  test("--prune with a source that has no keys deletes nothing without --allow-empty", async () => {
    const dumps = ["[]", "{}", await etcd.ctl("get typo/ --prefix -w json"), await etcd.ctl("export p/")];
    await etcd.ctl("put p/a 1");

    for (const dump of dumps) {
      const { code, stderr } = await etcd.run("import - --prune --prefix p/", dump);
      assert.deepEqual([code, /add --allow-empty/.test(stderr)], [1, true], stderr);
    }
    assert.match((await etcd.run("import @1 --prune --prefix= --all")).stderr, /add --allow-empty/);
    assert.match(await etcd.ctl("import - --prune --prefix p/ --allow-empty", "[]"), /1 deleted/);
  });

  test("--endpoints may have empty items, and endpoint status prints each field once", async () => {
    const args = [`--endpoints=,${etcd.endpoint},`, "endpoint", "status", "-w", "fields", "--command-timeout=60s"];
    const { code, stdout } = await runInProcess({ args });
    const names: string[] =
      Buffer.from(stdout)
        .toString()
        .match(/^"\w+"/gm) ?? [];
    assert.deepEqual([code, names.includes('"RaftTerm"'), names], [0, true, [...new Set(names)]]);
  });

  test("diff and get --decode warn if a mistyped key finds nothing", async () => {
    assert.match((await etcd.run("diff @now --prefix typo/")).stderr, /neither source has a key/);
    assert.match((await etcd.run("get typo --from @now --decode")).stderr, /no key was found/);
  });

  test("diff --decode reports that a Secret's masked data may differ when its metadata does", async () => {
    const secret = (name: string) =>
      JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name }, data: { name } });
    await etcd.ctl(`put secret ${secret("old")}`);

    const { stdout } = await etcd.run("diff - --decode", `secret: '${secret("new")}'`);
    await etcd.ctl("del secret");
    assert.match(stdout, /"new".*the masked data may differ too/s);
  });

  test("get and ls with --from EXPORT warn if the requested key lies outside the prefix that was exported", async () => {
    const exported = await etcd.ctl("export app/");
    const warningOf = async (line: string) => (await etcd.run(`${line} --from -`, exported)).stderr;

    for (const line of ["get other", "ls other/"]) assert.match(await warningOf(line), /covers only the prefix app\//);
    for (const line of ["get app/missing", "get a --prefix", "ls"]) assert.equal(await warningOf(line), "", line);
  });

  test("diff and export explain the correct syntax when a source is specified in the wrong way", async (t) => {
    const dir = freshDirectory(t);
    mkdirSync(join(dir, "member", "store"), { recursive: true });

    for (const [line, advice] of [
      ["diff 2", /pass @2/],
      [`diff ${etcd.endpoint}`, /begin with http:/],
      ["diff nightly.db@2", /--rev REVISION/],
      [`diff ${dir}`, /is a data directory; pass a snapshot/],
      ["export --format yaml", /describes the source, not the output/],
    ] as const) {
      assert.match((await etcd.run(line)).stderr, advice);
    }
  });
});
