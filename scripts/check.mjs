// `npm run check`: runs `npm run lint`, then `npm test`, which includes the tidy rules.
import { join } from "node:path";
import { root, run } from "./setup.mjs";

run(process.execPath, [join(root, "scripts/lint.mjs")]);
run(process.execPath, [join(root, "scripts/test.mjs")]);
