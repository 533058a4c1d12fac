/** Tests the version and platform information of a built server, and the header of its Defragment response. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { runProgram, ServerProcess } from "../../harness/index.ts";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const binary = join(root, "bin/etcd");

test("--version and etcd_ts_build_info report the package version and commit, and /version reports the etcd release", async (t) => {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const { stdout } = await runProgram(binary, ["--version"]);
  assert.ok(stdout.endsWith(`etcd-ts Version: ${version}\n`), stdout);
  for (const tool of ["etcdctl", "etcdutl"]) {
    const printed = await runProgram(join(root, "bin", tool), ["version"]);
    assert.equal(printed.stdout, `${tool} version: 3.7.1\nAPI version: 3.7\netcd-ts version: ${version}\n`);
  }
  const commit = /^Git SHA: (.*)$/m.exec(stdout)?.[1] ?? "";
  assert.match(commit, existsSync(join(root, ".git")) ? /^[0-9a-f]{40}(-dirty)?$/ : /^([0-9a-f]{40}|unknown)$/);
  const server = await ServerProcess.start({ binary });
  t.after(() => server.stop());
  const text = async (path: string, init?: RequestInit) =>
    (await fetch(`http://${server.endpoint}${path}`, init)).text();
  const line = /^etcd_ts_build_info\{(.*)\} 1$/m.exec(await text("/metrics"))?.[1];
  assert.deepEqual(line?.split(",").sort(), [`commit="${commit}"`, `version="${version}"`]);
  assert.match(await text("/version"), /"etcdserver":"3\.7\./);
  assert.match(await text("/v3/maintenance/defragment", { method: "POST", body: "{}" }), /"header":.*"revision":"1"/);
});
