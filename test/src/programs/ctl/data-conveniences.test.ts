/** Tests importing under another prefix, nested files, zipped snapshots, and the forms of decoded objects. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { crc32, deflateRawSync } from "node:zlib";
import { bin, runProgram } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { type DataServer, startDataServer } from "./data-server.ts";

/**
 * Returns a zip archive as Go writes it: the sizes are only in the central directory, in a Zip64 field for a large
 * file.
 */
function zipOf(content: Buffer, { isZip64 }: { isZip64: boolean }): Buffer {
  const packed = deflateRawSync(content);
  const local = Buffer.from(`${"PK\x03\x04".padEnd(30, "\0")}s`);
  local.writeUInt16LE(1, 26);

  const entry = Buffer.alloc(67, "PK\x01\x02".padEnd(46, "\0") + "s\x01\0\x10".padEnd(21, "\0"));
  entry.writeUInt16LE(8, 10);
  entry.writeUInt32LE(crc32(content), 16);
  entry.writeUInt32LE(isZip64 ? 0xffffffff : packed.length, 20);
  entry.writeUInt32LE(isZip64 ? 0xffffffff : content.length, 24);
  entry.writeUInt16LE(1, 28);
  entry.writeUInt16LE(20, 30);
  entry.writeUInt32LE(content.length, 51);
  entry.writeUInt32LE(packed.length, 59);

  const end = Buffer.alloc(22, "PK\x05\x06".padEnd(22, "\0"));
  for (const countAt of [8, 10]) end.writeUInt16LE(1, countAt);
  end.writeUInt32LE(entry.length, 12);
  end.writeUInt32LE(local.length + packed.length, 16);
  return Buffer.concat([local, packed, entry, end]);
}

describe("conveniences of the data commands", () => {
  let etcd: DataServer;
  const pairsOf = async (prefix: string) =>
    (await etcd.range(prefix)).kvs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);

  before(async () => {
    etcd = await startDataServer({ binary: bin("etcd"), flags: [] });
  });
  after(() => etcd.stop());

  test("--dest-prefix imports a nested file under a prefix, copies a folder, and prunes only the destination", async () => {
    await etcd.ctl("import - --nested --dest-prefix /a/", "db:\n  host: h\nzones: [x]");
    await etcd.ctl("import -", "/b/old: 1\n/b2: 1");
    assert.match(
      await etcd.ctl("import @now --prefix /a/ --dest-prefix /b/ --prune"),
      /2 created, 0 updated, 1 deleted/,
    );
    assert.deepEqual(await pairsOf("/"), ["/a/db/host=h", "/a/zones/0=x", "/b/db/host=h", "/b/zones/0=x", "/b2=1"]);

    assert.match(await etcd.ctl("import @now --prefix /a/ --dest-prefix /a/copy/"), /2 created/);
    assert.equal(await etcd.ctl("diff - --nested", "/a/copy: {db: {host: h}}"), "");
  });

  test("ls and get match a pattern, in the cluster and in a file", async () => {
    const file = "t/1/plan: a\nt/1/x/plan: b\nt/2/plan: c\nt/*: d";
    await etcd.ctl("import -", file);
    for (const from of ["", " --from -"]) {
      assert.equal(await etcd.ctl(`ls t/*/plan --pattern${from}`, file), "t/1/plan\nt/2/plan\n");
      assert.equal(await etcd.ctl(`get t/*/p* --pattern --order DESCEND --limit 1${from}`, file), "t/2/plan\nc\n");
    }
    assert.equal(await etcd.ctl("get t/*"), "t/*\nd\n");
    await etcd.ctl("del t/ --prefix");
  });

  test("--dest-prefix refuses to lose or double a slash, and to prune every key without --all", async () => {
    for (const [flags, message] of [
      ["--prefix /a/ --dest-prefix /b --prune", /would become "\/bx", which lacks a separator/],
      ["--dest-prefix /b/", /would become "\/b\/\/a\/x", which has a double slash.*such as --prefix \/$/m],
      ["--prefix /a/x --dest-prefix=", /which is empty/],
      ["--prefix /a/ --dest-prefix= --prune", /add --all/],
    ] as const) {
      assert.match((await etcd.run(`import - ${flags}`, "/a/x: 1")).stderr, message);
    }
  });

  test("a refused --prune names the way out", async () => {
    await etcd.ctl("put /narrow/db/host h");
    const exported = await etcd.ctl("export /narrow/db/");
    const prune = "import - --prune --prefix /narrow/";

    assert.match((await etcd.run(prune, exported)).stderr, /pass --prefix "\/narrow\/db\/"/);
    assert.match((await etcd.run(prune, exported.split("\n")[1])).stderr, /leave out --prune/);
    assert.match(await etcd.ctl(`${prune} --allow-empty`, "{}"), /1 deleted/);
  });

  test("etcdctl and etcdutl read a zipped snapshot, and a damaged archive is refused", async (t) => {
    const path = join(freshDirectory(t), "snapshot");
    for (const line of ["put zipped 1", `snapshot save ${path}`]) await etcd.ctl(line);
    const snapshot = readFileSync(path);

    for (const isZip64 of [false, true]) {
      const zip = zipOf(snapshot, { isZip64 });
      for (const damaged of [zip.subarray(0, -30), zip.with(200, ~zip[200]!)]) {
        writeFileSync(path, damaged);
        assert.match((await etcd.run(`get zipped --from ${path}`)).stderr, /the zip archive is damaged or cut off/);
      }

      writeFileSync(path, zip);
      assert.equal(await etcd.ctl(`get zipped --from ${path}`), "zipped\n1\n");
    }

    const { code, stderr } = await runProgram(bin("etcdutl"), ["snapshot", "restore", path, `--data-dir=${path}.etcd`]);
    assert.equal(code, 0, stderr);
  });

  test("--decode prints YAML on request, and its diffs leave out managedFields unless they are requested", async () => {
    const object = (size: number, manager: string) =>
      JSON.stringify({ apiVersion: "a/v1", kind: "A", metadata: { name: "a", managedFields: [{ manager }] }, size });
    await etcd.ctl(`put o ${object(1, "helm")}`);
    assert.match(
      await etcd.ctl("get o --decode --yaml --print-value-only"),
      /^---\napiVersion: a\/v1\n.*- manager: helm/s,
    );

    const diff = async (flags: string, size: number) =>
      (await etcd.run(`diff - --decode${flags}`, `o: '${object(size, "kubectl")}'`)).stdout;
    assert.match(await diff(" --yaml", 2), /name: a\n {2}- size: 1\n {2}\+ size: 2\n$/);
    assert.match(await diff("", 1), /differ only .* in managedFields/);
    assert.match(await diff(" --show-managed-fields", 1), /\+ +"manager": "kubectl"/);
  });

  test("--decode masks whatever is not a readable Secret at the key of a Secret", async () => {
    const file = JSON.stringify({
      "/registry/secrets/a/kind": '{"apiVersion":"v1","kind":"Secreu","data":{"a":"hunter2"}}',
      "/registry/secrets/a/frame": "\0k8s\0hunter2",
      "/registry/secrets/a/text": "hunter2",
    });
    const shown = await etcd.ctl("get /registry/ --prefix --from - --decode --print-value-only", file);
    assert.equal(shown, "<damaged Kubernetes object, 12 bytes>\n<masked>\n<masked>\n");
  });
});
