// `node scripts/bundle-commands.mjs FOLDER NAME=FILE…`: bundles each command into one CommonJS file, which
// `bin/launch.cjs` loads. Pure JavaScript libraries that any server may load are bundled unchanged, and their licenses
// are written next to the bundle. Other libraries are loaded from their installed packages.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const bundledLibraries = ["pino", "prom-client", "ws"];

const banner = `"use strict";
const importMetaUrl = require("node:url").pathToFileURL(__filename).href;`;

/**
 * An esbuild plugin that turns this project's `createRequire` calls into plain `require` calls, which the bundler can
 * follow.
 */
const followLazyLoads = {
  name: "follow-lazy-loads",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/packages\/[^/]+\/dist\/.*\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replaceAll("createRequire(import.meta.url)(", "require("),
      loader: "js",
    })),
};

/**
 * An esbuild plugin that keeps the server's storage code out of the `etcdctl` bundle. That code is in a second bundle,
 * which etcdctl loads to read backup archives.
 */
const splitArchiveReader = {
  name: "split-archive-reader",
  setup: ({ onResolve }) =>
    onResolve({ filter: /^\.\/archive\/index\.js$/ }, ({ importer }) =>
      importer.endsWith("/node-shell.js") ? { path: "./etcdctl-archive.cjs", external: true } : undefined,
    ),
};

const [folder, ...entries] = process.argv.slice(2);
const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const { metafile } = await build({
  entryPoints: Object.fromEntries(entries.map((entry) => entry.split("="))),
  external: Object.keys(dependencies).filter((name) => !bundledLibraries.includes(name)),
  conditions: ["etcd-ts-workspace"],
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node20",
  logLevel: "warning",
  // Strip comments, because V8 keeps the source in memory, and one non-Latin-1 character would double its size.
  // Identifiers are not minified, so that stack traces stay readable.
  minifyWhitespace: true,
  lineLimit: 160,
  outdir: folder,
  outExtension: { ".js": ".cjs" },
  metafile: true,
  plugins: [followLazyLoads, splitArchiveReader],
  absWorkingDir: root,
  banner: { js: banner },
  define: { "import.meta.url": "importMetaUrl" },
});
writeFileSync(join(folder, "licenses.txt"), licensesOf(Object.keys(metafile.inputs)));

/** Returns the license texts of the npm packages that contain the files in `paths`. */
function licensesOf(paths) {
  const folders = new Set(paths.map((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0]).filter(Boolean));
  const texts = [...folders].sort().map((folder) => {
    const name = /node_modules\/((@[^/]+\/)?[^/]+)$/.exec(folder)[1];
    const file = readdirSync(join(root, folder)).find((one) => /^licen[cs]e/i.test(one));
    const { license } = JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
    return `${name}\n\n${file ? readFileSync(join(root, folder, file), "utf8").trim() : `License: ${license}`}\n`;
  });
  return texts.join(`\n${"-".repeat(80)}\n\n`);
}
