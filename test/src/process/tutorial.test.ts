/** Runs the commands of docs/tutorial.md on free ports, and compares their output with the page. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { binFolder, eventually, freePorts, Program, skipWithout } from "../harness/index.ts";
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
