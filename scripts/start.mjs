// `npm start`: installs missing dependencies, builds, and runs the server in this process with the given arguments. It
// bypasses the shell line at the top of bin/etcd, which sets the semi-space sizes, so package.json passes those
// options to Node.
import "../bin/signals.cjs";
import "../bin/check-node.cjs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();

process.argv.splice(1, 1, join(root, "bin/etcd"));
createRequire(import.meta.url)("../bin/launch.cjs")("etcd", { isNpmStart: true });
