// `npm run kubernetes [-- --seed N]`: see test/src/kubernetes/run.ts.
import { build, install } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/kubernetes/run.js");
process.exit(await main(process.argv.slice(2)));
