// Classifies test files by kind. Every file has exactly one kind, so running each kind once runs each file once.

import { readFileSync } from "node:fs";
import { slashedRelative } from "../bundling/slashed.mjs";
import { root, sourceOf } from "../setup.mjs";

/** The kinds that `npm test` runs. They need only Node. */
export const quickKinds = ["unit", "smoke"];

/** The kinds that `npm run test:all` runs. */
export const allKinds = [...quickKinds, "simulation", "integration"];

/**
 * Match the paths of tests that run many seeds, whole clusters or every crash point on a simulated clock and disk. They
 * need CPU time, and have no real-time deadline.
 */
const simulationPaths = [
  /^test\/dist\/sim\/(?!checks\/v3\/)/,
  /^packages\/raft\/dist\/testing\/simulation\//,
  /^packages\/server\/dist\/(features\/scenarios\/|member\/start\/all-or-nothing\.|storage\/wal\/crash\.)/,
];

/** Matches the folders that hold only unit tests, although they are outside `packages/` or import an adapter. */
const unitPath =
  /^(test\/dist\/(repository\/tidy|sim\/checks\/v3)|packages\/server\/dist\/(api|config|features\/journal|adapters\/memory))\//;

/**
 * Matches the imports that give access to processes or the network: some Node modules, and all but the in-memory
 * adapters.
 */
const systemImport =
  /^(node:(child_process|cluster|dgram|https?|http2|net|tls)|@etcd-ts\/\w+\/node|.*\/adapters\/(?!memory\/).*)$/;

/**
 * Returns the kind of a compiled test file. A test in a package is a unit test unless it tests an adapter or has a
 * `systemImport`. A test that reaches a socket only through the code under test opts out with the comment
 * `// Not a unit test: REASON`. A test whose adapter does no I/O opts in with `// A unit test: REASON`.
 */
export function kindOf(file) {
  const path = slashedRelative(root, file);
  if (/[/-]smoke\.test\.js$/.test(path)) return "smoke";

  const source = readFileSync(sourceOf(file), "utf8");
  if (/^\/\/ Not a unit test: /m.test(source)) return "integration";
  if (simulationPaths.some((pattern) => pattern.test(path))) return "simulation";
  if (unitPath.test(path) || /^\/\/ A unit test: /m.test(source)) return "unit";
  if (!path.startsWith("packages/") || path.includes("/adapters/")) return "integration";

  const imports = [...source.matchAll(/^import (?!type )[^;]*?"([^"]+)";/gm)];
  return imports.some(([, specifier]) => systemImport.test(specifier)) ? "integration" : "unit";
}
