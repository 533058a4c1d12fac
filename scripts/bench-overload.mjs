// `npm run bench:overload -- noisy|churn|container [OPTIONS]`: see bench/src/overload/main.ts and bench/README.md.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/overload/main.js");
process.exit(await main(process.argv.slice(2), join(root, "bin/etcd")));
