/** Tests the launchers in `bin/`, mostly with a one-line program in place of the bundle. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bin, runProgram, ServerProcess } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

test("the etcd launcher sets only flags that V8 recognizes, and writes nothing into the installation", (t) => {
  const folder = freshDirectory(t);
  cpSync(new URL("../../../../bin", import.meta.url), join(folder, "bin"), { recursive: true });
  mkdirSync(join(folder, "dist"));
  writeFileSync(join(folder, "dist/etcd.cjs"), 'setImmediate(() => console.log(process.emit("settled")));');
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(folder, "bin/etcd")], { encoding: "utf8" });
  assert.deepEqual([status, stdout, stderr], [0, "true\n", ""]);
  assert.deepEqual(readdirSync(join(folder, "dist")), ["etcd.cjs"]);
});

test("a launcher that was copied without its installation fails, and suggests a symbolic link instead", async (t) => {
  for (const name of ["etcd", "etcdctl", "etcdutl"]) {
    const copy = join(freshDirectory(t), name);
    cpSync(bin(name), copy);

    const { code, stderr } = await runProgram(copy, ["--help"]);
    assert.equal(code, 1);
    assert.match(stderr, /Replace the copy with a symbolic link/);
  }
});

test("a launcher copied out of a release archive runs an installation of the same build, and refuses any other build", async (t) => {
  const { launcherOf } = await import(
    new URL("../../../../scripts/releasing/release-launcher.mjs", import.meta.url).href
  );
  const home = freshDirectory(t);
  for (const folder of ["runtime", "dist", "bin"]) mkdirSync(join(home, folder));
  symlinkSync(process.execPath, join(home, "runtime/node"));
  writeFileSync(join(home, "dist/build.json"), '{"version":"1"}\n');
  writeFileSync(join(home, "bin/etcd"), "console.log(process.argv[2]);");

  const runCopyOf = (build: string) => {
    const copy = join(freshDirectory(t), "etcd");
    writeFileSync(copy, launcherOf("etcd", { build, places: [join(home, "missing"), home] }), { mode: 0o755 });
    return runProgram(copy, ["two words"]);
  };

  assert.equal((await runCopyOf('{"version":"1"}')).stdout, "two words\n");
  assert.match((await runCopyOf('{"version":"2"}')).stderr, /Unpack the same archive as .* symbolic link/);
});

test("bin/etcd, the image's entry point, ignores a first argument of etcd or /usr/local/bin/etcd", async () => {
  assert.match((await runProgram(bin("etcd"), ["etcd", "-version"])).stdout, /^etcd Version/);
  assert.match((await runProgram(bin("etcd"), ["/usr/local/bin/etcd", "grpc-proxy", "-h"])).stdout, /--resolver-ttl/);
});

test("the bundles contain only Latin-1 characters, so that V8 stores their source in one byte per character", () => {
  for (const name of ["etcd", "io-thread", "grpc-proxy", "etcdctl"]) {
    const source = readFileSync(new URL(`../../../../dist/${name}.cjs`, import.meta.url), "utf8");

    assert.equal(/[\u0100-\uffff].{0,80}/.exec(source)?.[0], undefined, name);
  }
});

test("every file that etcdctl loads on demand exists", () => {
  const dist = new URL("../../../../dist/", import.meta.url);
  const parts = readdirSync(dist).filter((name) => /^etcdctl.*\.cjs$/.test(name));
  const sources = parts.map((name) => readFileSync(new URL(name, dist), "utf8").replaceAll("\\\n", ""));

  const loaded = sources.flatMap((source) => source.match(/(?<=")\.\/[^"]+\.cjs(?=")/g) ?? []);
  const missing = loaded.filter((path) => !existsSync(new URL(path, dist)));

  assert.ok(loaded.length >= parts.length);
  assert.deepEqual(missing, []);
});

test("the frequent commands of etcdctl need only its first file and no TLS, even to run a program", async (t) => {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  t.after(() => server.stop());
  const folder = freshDirectory(t);
  cpSync(new URL("../../../../bin", import.meta.url), join(folder, "bin"), { recursive: true });
  cpSync(new URL("../../../../dist/etcdctl.cjs", import.meta.url), join(folder, "dist/etcdctl.cjs"));
  const probe = join(folder, "probe.cjs");
  writeFileSync(probe, 'process.on("exit", () => console.log(process.moduleLoadList.includes("NativeModule tls")));');

  const etcdctl = (...words: string[]) =>
    runProgram(process.execPath, ["-r", probe, join(folder, "bin/etcdctl"), "--endpoints", server.endpoint, ...words]);

  assert.equal((await etcdctl("put", "a", "b")).stdout, "OK\nfalse\n");
  assert.equal((await etcdctl("get", "a")).stdout, "a\nb\nfalse\n");
  assert.match((await etcdctl("watch", "a", "--rev", "1", "--", "sh", "-c", "echo ran; exit 1")).stdout, /^ran$/m);
});
