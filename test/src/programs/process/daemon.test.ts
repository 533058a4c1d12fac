/** Tests how long-running commands handle signals, and the removal of their installation while they run. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { WebSocket } from "ws";
import { bin, binFolder, EtcdProcess, Program, runProgram } from "../../harness/index.ts";
import { freshDirectory, memberFlags, startMember } from "./start-member.ts";

const root = join(binFolder, "..");

/** Copies the launchers, with `program` in place of every command's bundle, and returns their folder. */
function launchersOf(t: TestContext, program: string): string {
  const folder = freshDirectory(t);
  cpSync(binFolder, join(folder, "bin"), { recursive: true });

  mkdirSync(join(folder, "dist"));
  for (const name of ["etcd", "etcdctl", "etcdutl"]) writeFileSync(join(folder, `dist/${name}.cjs`), program);
  return join(folder, "bin");
}

const printInspector = 'setImmediate(() => console.log(require("node:inspector").url() ?? "closed"));';

test("every launcher installs a SIGUSR1 handler before its command runs", async (t) => {
  const launchers = launchersOf(t, 'console.log(process.listenerCount("SIGUSR1"));');

  for (const name of ["etcd", "etcdctl", "etcdutl"])
    assert.equal((await runProgram(process.execPath, [join(launchers, name)])).stdout, "1\n", name);
});

test("the launcher closes an inspector that SIGUSR1 opened during Node's startup, but not one opened by --inspect", async (t) => {
  const launchers = launchersOf(t, printInspector);
  const early = join(launchers, "early.cjs");
  writeFileSync(early, 'process.kill(process.pid, "SIGUSR1"); while (!require("node:inspector").url());');
  const run = (...options: string[]) => runProgram(process.execPath, [...options, join(launchers, "etcd")]);

  assert.equal((await run("--inspect-port=0", "--require", early)).stdout, "closed\n");
  assert.match((await run("--inspect=0")).stdout, /^ws:/);
});

test("an inspector that SIGUSR1 opened during the server's startup does not reveal its secret URL at /json/list", async (t) => {
  const launchers = launchersOf(t, "");
  const early = join(launchers, "early.mjs");
  writeFileSync(
    early,
    `import { url } from "node:inspector";
    process.kill(process.pid, "SIGUSR1");
    while (!url());
    console.log((await fetch("http://" + new URL(url()).host + "/json/list")).status);
    process.exit();`,
  );

  const env = { ...process.env, NODE_OPTIONS: `--inspect-port=0 --import=${early}` };
  assert.equal((await runProgram(join(launchers, "etcd"), [], { env })).stdout, "404\n");
});

test("a member, a proxy and a gateway ignore stray signals, and SIGQUIT prints diagnostics without secrets", async (t) => {
  const env = { AWS_SECRET_ACCESS_KEY: "hush-hush", NODE_OPTIONS: "--inspect-port=0" };
  const { etcd, endpoint } = await startMember(freshDirectory(t), ["--initial-cluster-token=hush-hush"], env);
  const flags = ["start", "--endpoints", endpoint, "--listen-addr", "127.0.0.1:0"];
  const proxy = new EtcdProcess(["grpc-proxy", ...flags], { env });
  const gateway = new EtcdProcess(["gateway", ...flags], { env });
  const servers = [proxy, gateway, etcd];
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  await proxy.logged("started gRPC proxy");
  await gateway.logged("ready to proxy client requests");

  for (const server of servers) {
    for (const signal of ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGHUP"] as const) server.child.kill(signal);
    assert.equal((await fetch(`http://${endpoint}/health`)).status, 200);
    assert.deepEqual(await server.kill("SIGQUIT"), { code: 2, signal: null });

    const diagnostics = JSON.stringify(await server.logged("received SIGQUIT; exiting"));
    assert.match(diagnostics, server === etcd ? /"applied-index":[1-9].*"heapUsed"/ : /"heapUsed"/);
    assert.doesNotMatch(diagnostics, /hush/);
    assert.doesNotMatch(server.stderr, /Debugger listening/);
  }
});

test("an embedded member installs no signal handlers in its host process", async () => {
  const program = `
    const { EtcdServer } = await import("etcd-ts");
    const server = await EtcdServer.start();
    console.log(process.eventNames().filter((name) => String(name).startsWith("SIG")));
    await server.stop();`;

  const { stdout, stderr } = await runProgram(process.execPath, ["--input-type=module", "-e", program], { cwd: root });
  assert.equal(stdout, "[]\n", stderr);
});

/**
 * Copies `paths` into a new folder with a symlink to `node_modules`, and returns the folder. Run it with
 * `--preserve-symlinks`.
 */
function install(t: TestContext, paths: readonly string[]): string {
  const folder = freshDirectory(t);
  for (const path of ["package.json", ...paths]) cpSync(join(root, path), join(folder, path), { recursive: true });

  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  return folder;
}

test("a member whose installation was removed hashes passwords and serves its dashboard and WebSockets", async (t) => {
  const folder = install(t, ["bin", "dist/etcd.cjs", "dist/io-thread.cjs", "dist/dashboard"]);
  const flags = memberFlags(freshDirectory(t), ["--bcrypt-cost=4"]);
  const etcd = new Program([process.execPath, "--preserve-symlinks", join(folder, "bin/etcd"), ...flags]);
  t.after(() => etcd.kill());
  const readyLine = () => etcd.stderr.split("\n").find((line) => /ready to serve client requests.*\}$/.test(line));
  const [endpoint] = JSON.parse(await etcd.until("ready", readyLine))["client-urls"] as [string];

  rmSync(folder, { recursive: true });

  const added = await runProgram(bin("etcdctl"), ["--endpoints", endpoint, "user", "add", "alice:long-secret"]);
  assert.equal(added.stdout, "User alice created\n", added.stderr);
  assert.match(await (await fetch(`http://${endpoint}/dashboard/`)).text(), /<script/);

  const socket = new WebSocket(`ws://${endpoint}/v3/watch`);
  await once(socket, "open");
  socket.terminate();
});

test("after retainNativeLibraries(), native libraries still work when node_modules has been removed", async (t) => {
  const module = "packages/server/dist/adapters/system/native-libraries.js";
  const folder = install(t, [module, "packages/server/dist/adapters/system/load-addon.js"]);
  const program = `
    import { rmSync } from "node:fs";
    import { nativeLibrary, retainNativeLibraries } from "./${module}";
    retainNativeLibraries();
    rmSync("node_modules");

    const lz4 = nativeLibrary("lz4-napi");
    const abs = nativeLibrary("koffi").load(null).func("int abs(int value)");
    console.log(String(lz4.uncompressSync(lz4.compressSync(Buffer.from("text")))), abs(-7));`;

  const options = ["--preserve-symlinks", "--input-type=module", "-e", program];
  const { stdout, stderr } = await runProgram(process.execPath, options, { cwd: folder });
  assert.equal(stdout, "text 7\n", stderr);
});

test("the audit log has the IP address of a TCP client that reset its connection while the member was paused", async (t) => {
  const audit = join(freshDirectory(t), "audit.log");
  const { etcd, endpoint } = await startMember(freshDirectory(t), ["--audit-log", audit]);
  t.after(() => etcd.kill());
  const body = '{"key":"YQ=="}';
  const request = `POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

  etcd.child.kill("SIGSTOP");
  const socket = connect(Number(endpoint.split(":")[1]), "127.0.0.1");
  await new Promise((resolve) => socket.write(request, resolve));
  await once(socket.resetAndDestroy(), "close");
  etcd.child.kill("SIGCONT");

  await (await fetch(`http://${endpoint}/v3/kv/put`, { method: "POST", body })).text();
  await etcd.stop();
  const addresses = readFileSync(audit, "utf8").match(/(?<="address":")[^"]*/g);
  assert.deepEqual(new Set(addresses), new Set(["127.0.0.1"]));
});
