// `npm run bench:shapes [-- --etcd BINARY] [--benchmark BINARY] [--only ROW,…] [--rounds N] [--scale X] [--exec BINARY]`:
// see bench/src/shapes/main.ts and bench/README.md.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/shapes/main.js");
process.exit(await main(process.argv.slice(2), join(root, "bin/etcd")));
