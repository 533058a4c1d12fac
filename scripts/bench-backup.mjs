// `npm run bench:backup`: see bench/src/backup-cost.ts.
import { join } from "node:path";
import { build, install, root } from "./setup.mjs";

install();
build();
const { main } = await import("../bench/dist/backup-cost.js");
await main(process.argv.slice(2), join(root, "bin"));
