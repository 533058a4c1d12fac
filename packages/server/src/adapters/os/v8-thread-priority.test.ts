import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { getPriority } from "node:os";
import { test } from "node:test";

const skip = process.platform !== "linux" && "needs Linux's thread priorities";

test("V8's background threads get a nice value that is higher by 5, and other threads keep theirs", { skip }, () => {
  // Node 20 does not name its threads, so the program gives one of them the name that later releases use.
  const program = `
    import { readdirSync, writeFileSync } from "node:fs";
    import { getPriority } from "node:os";
    import { lowerV8ThreadPriority } from ${JSON.stringify(new URL("v8-thread-priority.js", import.meta.url))};
    const main = process.pid;
    const [other, worker] = readdirSync("/proc/self/task").map(Number).filter((id) => id !== main);
    writeFileSync("/proc/self/task/" + other + "/comm", "other");
    writeFileSync("/proc/self/task/" + worker + "/comm", "node-V8Worker");
    lowerV8ThreadPriority();
    console.log(JSON.stringify([main, other, worker].map((id) => getPriority(id))));`;

  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    encoding: "utf8",
  });

  const nice = getPriority();
  assert.equal(stderr, "");
  assert.deepEqual(JSON.parse(stdout), [nice, nice, Math.min(nice + 5, 19)]);
});
