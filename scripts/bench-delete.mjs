// `node scripts/bench-delete.mjs [--keys N] [--leased N]`: see bench/src/store/large-delete.ts.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/store/large-delete.js");
process.exit(await main(process.argv.slice(2), join(root, "bin/etcd")));
