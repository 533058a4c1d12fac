// `npm run bench:journal [-- --kine BINARY] [--only NAME,…] [--seconds N] [--rounds N] [--megabytes N] [--exec BINARY]`:
// see bench/src/journal/README.md.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/journal/main.js");
process.exit(await main(process.argv.slice(2), join(root, "bin/etcd")));
