// `npm run lint`: checks the version numbers, formatting and lint rules, types, then the lint rules that need types.
import { join } from "node:path";
import { build, install, root, run } from "./setup.mjs";

install();
run(process.execPath, [join(root, "scripts/version.mjs"), "--check"]);
run(process.execPath, [join(root, "node_modules/@biomejs/biome/bin/biome"), "check", "--error-on-warnings", "."]);
build();
run(process.execPath, [join(root, "node_modules/oxlint/bin/oxlint"), "--type-aware", "--deny-warnings", "."]);
