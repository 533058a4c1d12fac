// `node scripts/bundle-commands.mjs FOLDER NAME=FILE…`: bundles each command into one CommonJS file, which `bin/launch.cjs`
// loads. Libraries that every server loads are in it, with their licenses beside it; the others stay outside.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const loadedAtOnce = ["pino", "lmdb", "@node-rs/crc32", "fs-native-extensions", "prom-client"];

// Native parts lie in packages of their own, which only the package that wants them is sure to find.
const requireOf = (name) => `require("node:module").createRequire(pathIn("${name}"))`;
/** Changes to the text of modules by the end of their paths, so that they find the same things from the one file. */
const changes = [
  // The bundler follows a plain `require`, so libraries that our modules load lazily become part of the file too.
  [/\/packages\/[^/]+\/dist\/.*\.js$/, (text) => text.replaceAll("createRequire(import.meta.url)(", "require(")],
  [/\/lmdb\/dist\/index\.cjs$/, (text) => text.replaceAll("__filename", 'pathIn("lmdb", "dist/index.cjs")')],
  [
    /\/@node-rs\/crc32\/index\.js$/,
    (text) =>
      `const requireNative0 = ${requireOf("@node-rs/crc32")};\n${text.replace(/\brequire\((?=['"](@node-rs|\.))/g, "requireNative0(")}`,
  ],
  // The part of lmdb that packs objects: the store has bytes alone.
  [/\/msgpackr-extract\/index\.js$/, () => ""],
  // For programs with workers, or without anybody who scrapes them: they load a good part of Node.
  [/\/prom-client\/lib\/(cluster|pushgateway)\.js$/, () => ""],
  // Its own search for this file loads a dozen modules.
  [
    /\/fs-native-extensions\/binding\.js$/,
    () => `const own = ${requireOf("fs-native-extensions")};
try {
  module.exports = own(\`./prebuilds/\${process.platform}-\${process.arch}/fs-native-extensions.node\`);
} catch {
  module.exports = own("./binding.js");
}`,
  ],
];

// `require.resolve` says the same, and loads more of Node for it.
const banner = `"use strict";
const importMetaUrl = require("node:url").pathToFileURL(__filename).href;
function pathIn(name, file = "package.json") {
  const { existsSync, realpathSync } = require("node:fs");
  const paths = require.resolve.paths(name).map((folder) => \`\${folder}/\${name}/\${file}\`);
  return realpathSync(paths.find(existsSync) ?? require.resolve(name));
}`;

const adapt = {
  name: "adapt",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.c?js$/ }, ({ path }) => {
      const change = changes.find(([pattern]) => pattern.test(path))?.[1];
      return change && { contents: change(readFileSync(path, "utf8")), loader: "js" };
    }),
};

const [folder, ...entries] = process.argv.slice(2);
const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const { metafile } = await build({
  entryPoints: Object.fromEntries(entries.map((entry) => entry.split("="))),
  external: Object.keys(dependencies).filter((name) => !loadedAtOnce.includes(name)),
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node20",
  logLevel: "warning",
  outdir: folder,
  outExtension: { ".js": ".cjs" },
  metafile: true,
  plugins: [adapt],
  absWorkingDir: root,
  banner: { js: banner },
  define: { "import.meta.url": "importMetaUrl" },
});
writeFileSync(join(folder, "licenses.txt"), licensesOf(Object.keys(metafile.inputs)));

/** The licenses of the libraries that these files are from. */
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
