/**
 * Tests what the process of `etcdctl` reports and leaves behind when a signal, a closed pipe or a full disk ends a data
 * command.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync, readdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { bin } from "../../harness/index.ts";
import { freshDirectory } from "../process/index.ts";
import { type DataServer, numberedMap, startDataServer } from "./data-server.ts";

let etcd: DataServer;

function start(line: string, { endpoint = etcd.endpoint, stdout = "pipe" as "pipe" | number } = {}) {
  const args = [`--endpoints=${endpoint}`, "--command-timeout=60s", "--dial-timeout=60s", ...line.split(" ")];
  const child = spawn(bin("etcdctl"), args, { stdio: ["ignore", stdout, "pipe"] });
  let stderr = "";
  child.stderr!.on("data", (chunk) => {
    stderr += chunk;
  });
  return { child, ended: once(child, "close").then(([code, signal]) => ({ code, signal, stderr })) };
}

/**
 * Runs a command through a proxy, and sends it a signal before the first piece of a response for which `isDue` holds.
 */
async function interrupt(
  t: TestContext,
  line: string,
  { signal, isDue }: { signal: NodeJS.Signals; isDue: () => Promise<boolean> },
) {
  let victim: ChildProcess | undefined;
  const forward = async (upstream: Socket, client: Socket) => {
    for await (const chunk of upstream) {
      if (victim?.killed === false && (await isDue())) victim.kill(signal);
      client.write(chunk);
    }
  };

  const proxy = createServer((client) => {
    const upstream = connect(Number(etcd.endpoint.split(":")[1]), "127.0.0.1");
    client.on("error", () => upstream.destroy()).pipe(upstream);
    forward(upstream, client).catch(() => client.destroy());
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());

  const { child, ended } = start(line, { endpoint: `127.0.0.1:${(proxy.address() as AddressInfo).port}` });
  victim = child;
  return ended;
}

function fileOf(t: TestContext, content: string): string {
  const path = join(freshDirectory(t), "keys.yaml");
  writeFileSync(path, content);
  return path;
}

describe("interrupted data commands", () => {
  before(async () => {
    etcd = await startDataServer({ binary: bin("etcd"), flags: [] });
    await etcd.ctl("import -", numberedMap("e/", 100));
  });
  after(() => etcd.stop());

  test("an import that gets SIGINT reports exactly how many keys it wrote", async (t) => {
    const isDue = async () => (await etcd.range("s/")).count > 0;
    const { code, stderr } = await interrupt(t, `import ${fileOf(t, numberedMap("s/", 3_000))}`, {
      signal: "SIGINT",
      isDue,
    });

    const { count } = await etcd.range("s/");
    assert.equal(stderr, `Error: interrupted: the import stopped after ${count} keys; run it again to finish it\n`);
    assert.deepEqual([code, count < 3_000], [130, true]);
  });

  test("an import whose output pipe is closed reports how many keys it wrote", async (t) => {
    const [, lease] = (await etcd.ctl("lease grant 600")).split(" ");
    await etcd.ctl(`put p/0300 leased --lease ${lease}`);
    const { child, ended } = start(`import ${fileOf(t, numberedMap("p/", 3_000))}`);
    child.stdout!.destroy();

    const { code, stderr } = await ended;
    const written = (await etcd.range("p/")).count - 1;
    assert.match(stderr, new RegExp(`pipe was closed: the import stopped after ${written} keys`));
    assert.equal(code, 141);
  });

  test("an export to a file that gets a signal leaves no file behind", async (t) => {
    const dir = freshDirectory(t);
    const isDue = async () => readdirSync(dir).length > 0;

    for (const signal of ["SIGINT", "SIGHUP"] as const) {
      const ending = await interrupt(t, `export -o ${join(dir, "keys")}`, { signal, isDue });
      assert.deepEqual([ending.signal, readdirSync(dir)], [signal, []]);
    }
  });

  const skip = !existsSync("/dev/full") && "needs /dev/full";
  test("output to a full disk ends with the cause and the command's code for an error", { skip }, async (t) => {
    const stdout = openSync("/dev/full", "w");
    t.after(() => closeSync(stdout));
    const path = fileOf(t, "f: 1");

    for (const [line, code, rest] of [
      ["get e/0000", 1, /^\n$/],
      ["export", 1, /^\n$/],
      [`diff ${path}`, 2, /^\n$/],
      [`import ${path}`, 1, /^: Imported atomically.*1 created/],
    ] as const) {
      const ending = await start(line, { stdout }).ended;
      assert.match(ending.stderr.split("Error: write /dev/stdout: no space left on device")[1] ?? ending.stderr, rest);
      assert.equal(ending.code, code, line);
    }
  });
});
