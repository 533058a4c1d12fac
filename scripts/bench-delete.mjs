// An alias of `npm run bench -- delete`.
import { programs } from "./programs.mjs";

await programs.bench.delete(process.argv.slice(2));
