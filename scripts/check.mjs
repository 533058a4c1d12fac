// `npm run check`: `npm run lint`, then every test (tidy rules among them).
import { join } from "node:path";
import { root, run } from "./setup.mjs";

run(process.execPath, [join(root, "scripts/lint.mjs")]);
run(process.execPath, [join(root, "scripts/test.mjs")]);
