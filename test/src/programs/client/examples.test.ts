/** Runs the programs in `examples/` against a server, as their README suggests. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { after, before, type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { EtcdClient } from "@etcd-ts/client";
import { ServerProcess } from "../../harness/index.ts";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
let server: ServerProcess;
before(async () => {
  server = await ServerProcess.start({ binary: `${root}bin/etcd` });
});
after(() => server.stop());

function start(t: TestContext, file: string, ...args: string[]) {
  const child = spawn(process.execPath, [`${root}examples/${file}`, ...args], {
    env: { ETCD_ENDPOINTS: server.endpoint },
    stdio: ["ignore", "pipe", "inherit"],
    timeout: 60_000,
  });
  t.after(() => child.kill("SIGKILL"));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    prints: async (...expected: string[]) => {
      for (const line of expected) assert.equal((await lines.next()).value, line);
    },
    stop: async () => {
      child.kill("SIGINT");
      assert.deepEqual(await once(child, "exit"), [0, null]);
    },
  };
}

test("the configuration example prints each new setting, and falls back to the default for an invalid value", async (t) => {
  await using client = new EtcdClient({ endpoints: server.endpoint });
  const program = start(t, "configuration.mjs");
  await program.prints("workers: 1");
  await client.put("config/web", '{"workers":8}');
  await program.prints("workers: 8");
  await client.put("config/web", '{"workers":0}');
  await program.prints('invalid value for key "config/web": workers: must be a positive integer', "workers: 1");
  await program.stop();
});

test("the service discovery example reports when an instance registers and leaves", async (t) => {
  const first = start(t, "service-discovery.mjs", "a:1");
  await first.prints("instances: a:1");
  const second = start(t, "service-discovery.mjs", "b:1");
  await Promise.all([first, second].map((program) => program.prints("instances: a:1, b:1")));
  await second.stop();
  await first.prints("instances: a:1");
  await first.stop();
});

test("in the leader-elected job example, the next candidate runs the job when the leader stops", async (t) => {
  const first = start(t, "leader-elected-job.mjs", "a");
  await first.prints("a is a candidate", "a is the leader", "a ran the job");
  const second = start(t, "leader-elected-job.mjs", "b");
  await second.prints("b is a candidate");
  await first.stop();
  await second.prints("b is the leader", "b ran the job");
  await second.stop();
});
