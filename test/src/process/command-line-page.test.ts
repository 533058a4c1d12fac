/**
 * Runs the examples of docs/command-line.md and docs/quotas.md. Each command must print the output that the page shows.
 * On the page, `…` stands for output that differs between runs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, ServerProcess } from "../harness/index.ts";
import { runPage } from "./run-page.ts";
import { freshDirectory } from "./start-member.ts";

for (const name of ["command-line.md", "quotas.md"]) {
  test(`the commands in docs/${name} print the output that the page shows`, async (t) => {
    const server = await ServerProcess.start({ binary: bin("etcd") });
    t.after(() => server.stop());
    const count = await runPage(name, { cwd: freshDirectory(t), env: { ETCDCTL_ENDPOINTS: server.endpoint } });
    assert.ok(count > 10, `${count} examples`);
  });
}
