// An alias of `npm run suite -- sim`.
import { programs } from "./programs.mjs";

await programs.suite.sim(process.argv.slice(2));
