// An alias of `npm run bench -- overload`.
import { programs } from "./programs.mjs";

await programs.bench.overload(process.argv.slice(2));
