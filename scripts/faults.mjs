// `npm run faults [-- --every N]`: see test/src/faults/run.ts. Needs strace.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/faults/run.js");
await main(process.argv.slice(2), join(root, "bin/etcd"));
