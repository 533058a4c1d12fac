// `npm run soak [-- --minutes N --rate N]`: see test/src/soak/run.ts.
import { build, install } from "./setup.mjs";

install();
build();
const { main } = await import("../test/dist/soak/run.js");
process.exit(await main(process.argv.slice(2)));
