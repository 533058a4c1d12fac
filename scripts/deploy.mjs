// `npm run deploy [-- --only WORD] [-- --clone]`: see test/src/deploy/run.ts.
import { build, install } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/deploy/run.js");
process.exit(await main(process.argv.slice(2)));
