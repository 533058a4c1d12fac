// The rule that selects the tests of `npm run test:unit`. unit-guard.mjs fails a selected test that starts a process or uses a port anyway.
import { readFileSync } from "node:fs";
import { relative, sep } from "node:path";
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
