// `npm run bench:quotas [-- --only puts|usage] [--baseline BINARY] [--rounds N] [--puts N] [--keys N] [--value-bytes N]`:
// see bench/src/quotas/main.ts.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/quotas/main.js");
process.exit(await main(process.argv.slice(2), join(root, "bin/etcd")));
