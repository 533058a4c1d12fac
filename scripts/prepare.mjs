// npm runs this as the last part of an installation in a clone, and for whoever installs from git: compiles what was fetched.
import { existsSync } from "node:fs";
import { build, compiler } from "./setup.mjs";

// `npm ci --omit=dev`: what was built before stays, and runs.
if (existsSync(compiler)) build();
