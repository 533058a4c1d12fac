// `npm run suite -- traces DIR`: replays every trace file below a folder on the Raft core; prints the differences, and
// exits with 1 if there are any. It builds the project first. Without a folder it replays the project's own traces.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { build, install, root } from "../setup.mjs";

const folder = resolve(process.argv[2] ?? join(root, "packages/raft/testdata"));
if (!existsSync(folder)) {
  const isHelp = process.argv[2] === "--help";
  if (!isHelp) console.error(`${folder} does not exist`);
  console.log("usage: npm run suite -- traces [FOLDER]");
  process.exit(isHelp ? 0 : 2);
}

install();
build();
const { diffOf, replayTrace } = await import("../../packages/raft/dist/testing/trace/index.js");

let passed = 0;
let failed = 0;
for (const path of traceFiles(folder)) {
  const name = relative(folder, path) || path;
  const replayed = replayTrace(readFileSync(path, "utf8"));
  const wrong = replayed.filter((one) => !one.passed);

  for (const one of wrong.slice(0, 3)) console.log(`${name}:${one.line}: ${one.directive}\n${diffOf(one)}\n`);
  if (wrong.length > 3) console.log(`${name}: ${wrong.length - 3} more cases differ\n`);

  passed += replayed.length - wrong.length;
  failed += wrong.length;
}

console.log(`${passed} passed, ${failed} failed`);
process.exit(failed > 0 || passed === 0 ? 1 : 0);

/** Returns the files below a folder, sorted by name, except hidden and Markdown files. */
function traceFiles(path) {
  if (!statSync(path).isDirectory()) return [path];
  const below = readdirSync(path).filter((name) => !name.startsWith(".") && !name.endsWith(".md"));
  return below.sort().flatMap((name) => traceFiles(join(path, name)));
}
