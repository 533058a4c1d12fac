/** The examples of docs/command-line.md and docs/quotas.md: each command prints what the page says, with `…` for what differs between two runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bin, ServerProcess } from "../harness/index.ts";
import { runPage } from "./run-page.ts";
import { freshDirectory } from "./start-member.ts";

for (const name of ["command-line.md", "quotas.md"]) {
  test(`the commands of ${name} print what it shows`, async (t) => {
    const server = await ServerProcess.start({ binary: bin("etcd") });
    t.after(() => server.stop());
    const count = await runPage(name, { cwd: freshDirectory(t), env: { ETCDCTL_ENDPOINTS: server.endpoint } });
    assert.ok(count > 10, `${count} examples`);
  });
}
