/** Tests the launchers in `bin/`, mostly with a one-line program in place of the bundle. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { bin, runProgram, ServerProcess } from "../../harness/index.ts";
import { freshDirectory } from "./start-member.ts";

const dist = new URL("../../../../dist/", import.meta.url);
const { launcherOf } = await import(new URL("../scripts/releasing/release-launcher.mjs", dist).href);
const etcdctlParts = () => readdirSync(dist).filter((name) => /^etcdctl.*\.cjs$/.test(name));

test("the etcd launcher sets only flags that V8 recognizes, and writes nothing into the installation", (t) => {
  const folder = freshDirectory(t);
  cpSync(new URL("../../../../bin", import.meta.url), join(folder, "bin"), { recursive: true });
  mkdirSync(join(folder, "dist"));
  writeFileSync(join(folder, "dist/etcd.cjs"), 'setImmediate(() => console.log(process.emit("settled")));');
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(folder, "bin/etcd")], { encoding: "utf8" });
  assert.deepEqual([status, stdout, stderr], [0, "true\n", ""]);
  assert.deepEqual(readdirSync(join(folder, "dist")), ["etcd.cjs"]);
});

test("bin/etcd keeps room for 4 MiB of young objects in an idle process, and restores V8's default flags", async (t) => {
  const folder = freshDirectory(t);
  cpSync(new URL("../bin", dist), join(folder, "bin"), { recursive: true });
  mkdirSync(join(folder, "dist"));
  const program = `const v8 = require("node:v8");
    const flags = v8.cachedDataVersionTag();
    v8.setFlagsFromString("--expose-gc");
    require("node:vm").runInNewContext("gc")({ type: "major", flavor: "last-resort" });
    const young = v8.getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
    console.log(JSON.stringify([Math.round((young.space_used_size + young.space_available_size) / 2 ** 20), flags]));`;
  writeFileSync(join(folder, "dist/etcd.cjs"), program);

  const launched = await runProgram(join(folder, "bin/etcd"), []);
  const bare = await runProgram("node", [join(folder, "dist/etcd.cjs")]);

  assert.deepEqual(JSON.parse(launched.stdout), [4, JSON.parse(bare.stdout)[1]]);
});

test("npm start and the launcher of a release archive give the heap the same sizes as bin/etcd", () => {
  const sizesIn = (text: string) => text.match(/--m..-semi-space-size=\d+/g);
  const sizes = sizesIn(readFileSync(bin("etcd"), "utf8"));
  const { scripts } = JSON.parse(readFileSync(new URL("../package.json", dist), "utf8"));

  assert.equal(sizes?.length, 2);
  assert.deepEqual(sizesIn(scripts.start), sizes);
  assert.deepEqual(sizesIn(launcherOf("etcd", { build: "", places: [] })), sizes);
});

test("the installed etcd command gets the options of bin/etcd, and keeps its process ID and its descriptors", async (t) => {
  const folder = freshDirectory(t);
  cpSync(new URL("../bin", dist), join(folder, "bin"), { recursive: true });
  symlinkSync(new URL("../node_modules", dist), join(folder, "node_modules"));
  mkdirSync(join(folder, "dist"));
  const program = `const file = require("node:fs").readFileSync(process.argv[2], "utf8");
    console.log(process.pid - process.argv[3], file, process.argv[4], process.execArgv.join(" "));`;
  writeFileSync(join(folder, "dist/etcd.cjs"), program);
  writeFileSync(join(folder, "file"), "content");

  const script = 'exec "$0" /dev/fd/3 $$ "two words" 3<file';
  const run = async (name: string) => (await runProgram("sh", ["-c", script, `bin/${name}`], { cwd: folder })).stdout;

  assert.match(await run("etcd"), /^0 content two words --min-semi-space-size/);
  assert.equal(await run("npm-etcd.cjs"), await run("etcd"));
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
    const source = readFileSync(new URL(`${name}.cjs`, dist), "utf8");

    assert.equal(/[\u0100-\uffff].{0,80}/.exec(source)?.[0], undefined, name);
  }
});

test("every file that etcdctl loads on demand exists", () => {
  const parts = etcdctlParts();
  const sources = parts.map((name) => readFileSync(new URL(name, dist), "utf8").replaceAll("\\\n", ""));

  const loaded = sources.flatMap((source) => source.match(/(?<=")\.\/[^"]+\.cjs(?=")/g) ?? []);
  const missing = loaded.filter((path) => !existsSync(new URL(path, dist)));

  assert.ok(loaded.length >= parts.length);
  assert.deepEqual(missing, []);
});

test("the first file of etcdctl has neither the whole client library nor the codecs of other commands", () => {
  const source = readFileSync(new URL("etcdctl.cjs", dist), "utf8").replaceAll("\\\n", "");

  assert.ok(source.includes("etcdserverpb.RangeRequest"));
  for (const text of ["EtcdClient=class", "class EtcdClient", "etcdserverpb.AuthUserAddRequest", "doctorpb.Problem"])
    assert.ok(!source.includes(text), text);
});

/** Starts a member, and returns a function that runs a copy of `etcdctl` against it, after the script `preload`. */
async function copyOfEtcdctl(t: TestContext, { files, preload }: { files: readonly string[]; preload: string }) {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  t.after(() => server.stop());

  return (...words: string[]) => {
    const folder = freshDirectory(t);
    cpSync(new URL("../bin", dist), join(folder, "bin"), { recursive: true });
    for (const name of files) cpSync(new URL(name, dist), join(folder, "dist", name));
    writeFileSync(join(folder, "preload.cjs"), preload);

    const command = ["-r", join(folder, "preload.cjs"), join(folder, "bin/etcdctl")];
    return runProgram(process.execPath, [...command, "--endpoints", server.endpoint, ...words]);
  };
}

test("etcdctl put, get and del need only its first file, and no TLS", async (t) => {
  const preload = 'process.on("exit", () => console.log(process.moduleLoadList.includes("NativeModule tls")));';
  const etcdctl = await copyOfEtcdctl(t, { files: ["etcdctl.cjs"], preload });

  assert.equal((await etcdctl("put", "a", "b")).stdout, "OK\nfalse\n");
  assert.equal((await etcdctl("get", "a")).stdout, "a\nb\nfalse\n");
  assert.equal((await etcdctl("del", "a")).stdout, "1\nfalse\n");
});

test("a command of etcdctl that can wait for long loads no file once it connects, even to run a program", async (t) => {
  const preload = `const { Socket } = require("node:net");
    const { connect } = Socket.prototype;
    Socket.prototype.connect = function (...args) {
      require("node:fs").rmSync(__dirname + "/dist", { recursive: true, force: true });
      return connect.apply(this, args);
    };`;
  const etcdctl = await copyOfEtcdctl(t, { files: etcdctlParts(), preload });
  const program = ["--", "sh", "-c", "echo ran; exit 1"];

  await etcdctl("put", "a", "b");
  assert.match((await etcdctl("watch", "a", "--rev", "1", "--decode", ...program)).stdout, /^a\nb\nran$/m);
  assert.match((await etcdctl("lock", "name", ...program)).stdout, /^ran$/m);

  const [, lease = ""] = (await etcdctl("lease", "grant", "60")).stdout.split(" ");
  assert.match((await etcdctl("lease", "keep-alive", "--once", lease)).stdout, /keepalived/);
});
