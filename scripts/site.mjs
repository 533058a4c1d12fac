// `npm run site`: builds the manual's website into site/dist/html. With `--serve`, it then serves it on this machine.
// The site has its own dependencies, so that nothing else has to install them.
import { join } from "node:path";
import { install, root, run } from "./setup.mjs";

const site = join(root, "site");
const vitepress = join(site, "node_modules/vitepress/bin/vitepress.js");
// VitePress has a preview server too, but that listens on all addresses.
const vite = join(site, "node_modules/vite/bin/vite.js");

install(site);
run(process.execPath, [vitepress, "build"], { cwd: site });
if (process.argv.includes("--serve")) run(process.execPath, [vite, "preview", "--outDir", "dist/html"], { cwd: site });
else console.log("The site is in site/dist/html. To read it, run: npm run site -- --serve");
