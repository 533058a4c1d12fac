// `npm run upgrade [-- --only WORD]`: see test/src/upgrade/run.ts.
import { build, install } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/upgrade/run.js");
process.exit(await main(process.argv.slice(2)));
