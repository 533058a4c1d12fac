/**
 * Runs the examples of docs/command-line.md and docs/space.md. Each command must print the output that the page shows.
 * On the page, `…` stands for output that differs between runs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, ServerProcess, skipWithout } from "../../harness/index.ts";
import { runPage } from "./run-page.ts";
import { freshDirectory, startMember } from "./start-member.ts";

for (const name of ["command-line.md", "space.md"]) {
  test(`the commands in docs/${name} print the output that the page shows`, async (t) => {
    const server = await ServerProcess.start({ binary: bin("etcd") });
    t.after(() => server.stop());
    const count = await runPage(name, { cwd: freshDirectory(t), env: { ETCDCTL_ENDPOINTS: server.endpoint } });
    assert.ok(count > 10, `${count} examples`);
  });
}

for (const [heading, flags] of [
  ["v2: keys", []],
  ["0.x: locks", ["--compat=0.4", "--modules"]],
  ["0.x: locks", ["--compat=0.3"]],
  ["0.x: locks", ["--compat=0.2", "--modules"]],
] as const) {
  test(`the example "${heading}" of docs/apis.md works with [${flags}]`, { skip: skipWithout("curl") }, async (t) => {
    const { etcd, endpoint } = await startMember(freshDirectory(t), [...flags]);
    t.after(() => etcd.stop());
    const adapt = (command: string) => command.replace(/localhost:\d+/, endpoint);
    await runPage("apis.md", { heading, adapt, cwd: freshDirectory(t), env: {} });
  });
}
