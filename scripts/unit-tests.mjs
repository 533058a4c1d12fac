// Selects and groups the unit tests. In `npm run test:unit`, unit-guard.mjs fails one that starts a process or uses a port anyway.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { root, sourceOf } from "./setup.mjs";

/** Imports that give access to processes or the network: Node's modules, and the adapters other than those in memory. */
const systemImport =
  /^(node:(child_process|cluster|dgram|https?|http2|net|tls)|@etcd-ts\/\w+\/node|.*\/adapters\/(?!memory\/).*)$/;

/**
 * Returns whether a compiled test file is in a package, outside `adapters/`, and has no system import. A test that reaches a socket only
 * through the code under test opts out with the comment `// Not a unit test: REASON`.
 */
export function isUnitTest(file) {
  const folders = relative(root, file).split(sep);
  if (folders[0] !== "packages" || folders.includes("adapters")) return false;
  if (/^\/\/ Not a unit test: /m.test(readFileSync(sourceOf(file), "utf8"))) return false;
  const imports = readFileSync(file, "utf8").matchAll(/^import [^;]*?"([^"]+)";/gm);
  return ![...imports].some(([, specifier]) => systemImport.test(specifier));
}

const filesPerProcess = 24;

/**
 * Returns files to run in place of the given ones, each of which imports several of them: loading the server's modules takes longer than
 * most unit tests. A file with top-level hooks keeps its own process, because they would apply to the other files' tests too.
 */
export function inSharedProcesses(files) {
  const alone = files.filter((file) => /^(before|after)(Each)?\(/m.test(readFileSync(file, "utf8")));
  const imports = files
    .filter((file) => !alone.includes(file))
    .map((file) => `import ${JSON.stringify(pathToFileURL(file))};\n`);
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-unit-"));
  process.once("exit", () => rmSync(folder, { recursive: true }));
  const groups = Array.from({ length: Math.ceil(imports.length / filesPerProcess) }, (_, at) => {
    const path = join(folder, `group-${at}.test.mjs`);
    writeFileSync(path, imports.slice(at * filesPerProcess, (at + 1) * filesPerProcess).join(""));
    return path;
  });
  return [...groups, ...alone];
}
