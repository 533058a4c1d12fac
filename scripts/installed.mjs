// `npm run installed [-- --all] [--only "pnpm, git"] [22 24]`: see test/src/installed/run.ts. `--all` runs every package manager with every
// source, and Vitest and Jest. The numbers are releases of Node besides this one. Commit first, because it also installs from git.
import { parseArgs } from "node:util";
import { build, install, root } from "./setup.mjs";

const { values, positionals } = parseArgs({
  options: { all: { type: "boolean", default: false }, only: { type: "string" } },
  allowPositionals: true,
});
install();
build();
const { main } = await import("../test/dist/installed/run.js");
process.exit(await main(root, { nodes: positionals, all: values.all, only: values.only }));
