// Lets unit test files share processes, because loading the server's modules takes longer than most unit tests.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";

const filesPerProcess = 24;
const guard = new URL("unit-guard.mjs", import.meta.url);

/**
 * Source code of a hook that yields to the event loop between tests. Tests that use only fakes never yield, so without
 * it their results would not appear until the process exits.
 */
const reportBetweenTests = `
import { beforeEach } from "node:test";
import { setImmediate } from "node:timers/promises";
beforeEach(() => setImmediate());`;

/**
 * Returns temporary files to run in place of the given test files. Each imports unit-guard.mjs and then several test
 * files. A test file with top-level hooks gets a group, and so a process, of its own, because its hooks would apply to
 * the other files too.
 */
export function groupUnitTests(files) {
  const alone = files.filter((file) => /^(before|after)(Each)?\(/m.test(readFileSync(file, "utf8")));
  const shared = files.filter((file) => !alone.includes(file));

  const groups = [];
  for (let at = 0; at < shared.length; at += filesPerProcess) groups.push(shared.slice(at, at + filesPerProcess));
  groups.push(...alone.map((file) => [file]));
  // The last group has the slow checks of the source tree. At the end of a run, they would leave the other cores idle.
  groups.unshift(...groups.splice(-1));

  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-unit-"));
  process.once("exit", () => rmSync(folder, { recursive: true }));
  const hook = join(folder, "hook.mjs");
  writeFileSync(hook, reportBetweenTests);

  return groups.map((group, index) => {
    // The file name starts with the group's index because Node runs files in alphabetical order. It includes the name
    // of the group's first test file because Node reports a crashed process under the file name.
    const path = join(folder, `${String(index).padStart(3, "0")}-from-${basename(group[0], ".js")}.mjs`);
    const modules = [guard, pathToFileURL(hook), ...group.map((file) => pathToFileURL(file))];
    writeFileSync(path, modules.map((url) => `import ${JSON.stringify(url)};\n`).join(""));
    return path;
  });
}
