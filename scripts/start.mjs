// `npm start`: install what is missing, compile, then become the server; so package.json gives Node the options that bin/etcd does.
// Arguments pass through.
import "../bin/signals.cjs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
process.argv.splice(1, 1, join(root, "bin/etcd"));
createRequire(import.meta.url)("../bin/launch.cjs")("etcd");
