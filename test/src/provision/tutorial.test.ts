/** Runs the commands of docs/tutorial.md on free ports, and compares their output with the page. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts, skipWithout } from "../harness/index.ts";
import { freshDirectory, runPage } from "../process/index.ts";

test("the commands in docs/tutorial.md print the output that the page shows", {
  skip: skipWithout("bash", "openssl", "curl"),
}, async (t) => {
  const cwd = freshDirectory(t);
  const ports = await freePorts(6);
  const portFlags = `--client-port ${ports.slice(0, 3)} --peer-port ${ports.slice(3)} --metrics-port 0`;
  const adapt = (command: string) =>
    command
      .replace(/^etcdutl init .*/, `$& ${portFlags}`)
      .replace(":2379/", `:${ports[0]}/`)
      // Replace the page's one-second sleep with polling, because a busy machine may take longer.
      .replace("sleep 1; cat watch.log", "until grep -q green watch.log; do sleep 0.1; done; cat watch.log");

  try {
    const count = await runPage("tutorial.md", {
      cwd,
      adapt,
      env: { ETCDCTL_COMMAND_TIMEOUT: "30s", ETCDCTL_DIAL_TIMEOUT: "30s" },
    });
    assert.ok(count > 30, `${count} examples`);
  } finally {
    killLeftovers(cwd);
  }
});

/**
 * Kills the processes that the `.pid` files in `cwd` name.
 * They are not children of the tutorial's shell, and the tutorial's own cleanup step does not run after a timeout.
 */
function killLeftovers(cwd: string): void {
  for (const file of readdirSync(cwd).filter((name) => name.endsWith(".pid"))) {
    try {
      process.kill(Number.parseInt(readFileSync(join(cwd, file), "utf8"), 10), "SIGKILL");
    } catch {
      // The process has already exited.
    }
  }
}
