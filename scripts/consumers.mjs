// `npm run consumers [-- --only NAME --exec BINARY --install-only]`: see test/src/consumers/run.ts.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/consumers/run.js");
process.exit(await main(process.argv.slice(2), join(root, "bin/etcd")));
