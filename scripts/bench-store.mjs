// `npm run bench:store [-- --keys N] [--pods] [--members N] [--exec BINARY]`: see bench/src/store/README.md.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/store/main.js");
await main(process.argv.slice(2), join(root, "bin/etcd"));
process.exit(0);
