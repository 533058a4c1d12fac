import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";

const lineCount = 3_000;

/** Starts a process that logs 3 MB which nobody reads, and waits until it has done so. It exits when stdin ends. */
async function flood(t: TestContext) {
  const script = `
    import { PinoLogger } from "${new URL("pino-logger.js", import.meta.url)}";
    const log = new PinoLogger({ level: "info", format: "json", outputs: ["stderr"] });
    for (let i = 0; i < ${lineCount}; i++) log.info("x".repeat(1000));
    console.log("done");
    process.stdin.resume();`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], { env: {} });
  t.after(() => child.kill("SIGKILL"));

  await once(child.stdout, "data");
  return child;
}

test("a process whose log is not read keeps running, and can exit", async (t) => {
  const child = await flood(t);
  child.stdin.end();
  assert.deepEqual(await once(child, "exit"), [0, null]);
});

test("a reader that resumes gets whole lines, and then the number of those that were dropped", async (t) => {
  const child = await flood(t);
  let total = 0;
  for await (const line of createInterface(child.stderr)) {
    const { count } = JSON.parse(line) as { count?: number };
    total += count ?? 1;
    if (count !== undefined) break;
  }
  assert.equal(total, lineCount);
});
