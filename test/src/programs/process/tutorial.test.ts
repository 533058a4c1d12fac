/** Runs the commands of docs/tutorial.md on free ports, and compares their output with the page. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bin, binFolder, eventually, freePorts, Program, ServerProcess, skipWithout } from "../../harness/index.ts";
import { runPage } from "./run-page.ts";
import { freshDirectory } from "./start-member.ts";

/** The part of `npm run cluster` that follows the build. */
const script = join(binFolder, "../scripts/local-cluster.mjs");

test("the commands in docs/tutorial.md print the output that the page shows", {
  skip: skipWithout("bash"),
}, async (t) => {
  const cwd = freshDirectory(t);
  const ports = await freePorts(6);
  const env = { CLUSTER_PORTS: ports.join(","), ETCDCTL_COMMAND_TIMEOUT: "30s", ETCDCTL_DIAL_TIMEOUT: "30s" };
  const endpoints = [0, 2, 4].map((at) => `127.0.0.1:${ports[at]}`).join(",");
  const adapt = (command: string) =>
    command.replace(/(?<=ETCDCTL_ENDPOINTS=)\S+/, endpoints).replace("npm run cluster --", `node "${script}"`);

  const cluster = new Program([process.execPath, script], { cwd, env: { ...process.env, ...env } });
  try {
    await eventually("three ready members", async () => {
      assert.equal(cluster.output.match(/ready to serve client requests/g)?.length, 3, cluster.output);
      return true;
    });
    const count = await runPage("tutorial.md", { cwd, adapt, env });
    assert.ok(count > 12, `${count} examples`);
  } finally {
    cluster.child.kill();
    await cluster.exited;
  }
});

test("the tutorial's cluster starts no member beside another server on its ports, which the members would join", async (t) => {
  const server = await ServerProcess.start({ binary: bin("etcd") });
  t.after(() => server.stop());
  const cwd = freshDirectory(t);
  const env = { ...process.env, CLUSTER_PORTS: [...server.ports, ...(await freePorts(4))].join(",") };

  for (const args of [[], ["m2"]]) {
    const cluster = new Program([process.execPath, script, ...args], { cwd, env });
    t.after(() => cluster.child.kill());
    await eventually("it gives up", async () => !cluster.alive || undefined);
    assert.equal((await cluster.exited).code, 1);
    assert.match(cluster.output, /^Port \d+ of m1 is already in use/);

    // The second attempt finds the folder of an earlier run.
    mkdirSync(join(cwd, "cluster/m1"), { recursive: true });
  }
});
