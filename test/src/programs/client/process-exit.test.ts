/**
 * Checks when an unclosed client lets its process exit, and that fake timers do not hang the client. Runs the built
 * packages.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { ServerProcess } from "../../harness/index.ts";

const root = fileURLToPath(new URL("../../../..", import.meta.url));

describe("a program with a client", { concurrency: 2 }, () => {
  let server: ServerProcess;
  before(async () => {
    server = await ServerProcess.start({ binary: `${root}bin/etcd` });
  });
  after(() => server.stop());

  async function run(code: string): Promise<string> {
    const program = `import { EtcdClient, EtcdServer } from "etcd-ts";
      const client = new EtcdClient({ endpoints: "${server.endpoint}" });
      ${code}`;
    const args = ["--no-warnings", "--input-type=module", "--eval", program];
    return (await promisify(execFile)(process.execPath, args, { cwd: root, timeout: 60_000 })).stdout;
  }

  test("a process with an unclosed client exits once its calls, watches, leases and locks have ended", async () => {
    const printed = await run(`
      await client.put("a", "1", { timeoutMs: 600_000 });
      for await (const event of client.watch("a", { startRevision: 1 })) break;
      await client.withLock("lock", async () => {}, { ttlSeconds: 600 });
      (await client.lease(600)).release();
      (await client.mirror({ prefix: "a" })).close();
      await (await client.register("service", "")).close();
      console.log("done");`);
    assert.equal(printed, "done\n");
  });

  test("a client keeps its process alive while it watches, holds a lock, renews a lease or waits for a lease to expire", async () => {
    // The timer is unref'd: it fires only if the client keeps the process alive. Otherwise Node exits with code 13.
    const printed = await run(`
      const survive = () => new Promise((resolve) => setTimeout(resolve, 50).unref());
      const watcher = client.watch("quiet");
      await watcher.started().then(survive);
      watcher.cancel();
      const lock = await client.lock("held");
      await survive().then(() => lock.release());
      const lease = await client.lease(600);
      await survive().then(() => lease.release());
      lease.signal.onabort = () => console.log("lost");
      await survive().then(() => lease.revoke());`);
    assert.equal(printed, "lost\n");
  });

  test("the client works under fake timers, both over a socket and with an embedded server in memory or on disk", async (t) => {
    const dataDir = mkdtempSync(join(tmpdir(), "etcd-fake-timers-"));
    t.after(() => rmSync(dataDir, { recursive: true }));
    const printed = await run(`
      (await import("node:test")).mock.timers.enable();
      await client.put("fake", "1");
      for (const options of [{}, { dataDir: ${JSON.stringify(dataDir)} }]) {
        const embedded = await EtcdServer.start(options);
        await embedded.client().put("fake", (await client.get("fake")).value);
        await embedded.client().maintenance.defragment();
        console.log((await embedded.client().get("fake")).value);
        await embedded.stop();
      }`);
    assert.equal(printed, "1\n1\n");
  });
});
