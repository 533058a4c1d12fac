// npm runs this after `npm install` in a clone, and when the package is installed from git. It builds the project.
import { existsSync } from "node:fs";
import { build, compiler } from "./setup.mjs";

// After `npm ci --omit=dev` there is no compiler, so the existing build is kept.
if (existsSync(compiler)) build();
