// `npm run backup [-- --only NAME]`: see test/src/backup/run.ts.
import { build, install } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/backup/run.js");
process.exit(await main(process.argv.slice(2)));
