// `node scripts/bundling/bundle-commands.mjs FOLDER NAME=FILE…`: bundles each command into one CommonJS file, which
// `bin/launch.cjs` loads. `etcdctl` has further files for the code that it imports on demand. Only libraries with
// native code are loaded from their installed packages. All others are bundled. Their list and their licenses, with
// those of the dashboard, are written next to the bundles. See docs/adr/0010-one-package.md.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";
import { rolldown } from "rolldown";
import { minify } from "rolldown/utils";
import { slashedRelative } from "./slashed.mjs";
import { splitCodecs } from "./split-codecs.mjs";

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
/** The libraries of optional features. Each is a file in `vendor/`, which all commands share and load on first use. */
const vendored = {
  "aws-sdk": "./packages/server/dist/adapters/archive/aws-sdk.js",
  jose: "jose",
  pg: "pg",
  "reflect-metadata": "reflect-metadata",
  x509: "@peculiar/x509",
  yaml: "yaml",
};

const banner = `"use strict";
const importMetaUrl = require("node:url").pathToFileURL(__filename).href;`;

const ownModules = /[/\\]packages[/\\]\w+[/\\]dist[/\\].*\.js$/;

/** Returns a module of this project, with its `createRequire` calls as `require` calls, which a bundler can follow. */
function readOwnModule(path) {
  return readFileSync(path, "utf8").replaceAll("createRequire(import.meta.url)(", "require(");
}

/** Returns the external file for the import of a `vendored` library; undefined for any other import. */
function vendoredFile(specifier) {
  const isImported = (name) =>
    vendored[name].startsWith(".") ? specifier.endsWith(`/${name}.js`) : specifier === vendored[name];
  const name = Object.keys(vendored).find(isImported);
  return name && { path: `./vendor/${name}.cjs`, external: true, sideEffects: name !== "aws-sdk" };
}

const forEsbuild = {
  name: "commands",
  setup: ({ onLoad, onResolve }) => {
    onLoad({ filter: ownModules }, ({ path }) => ({ contents: readOwnModule(path), loader: "js" }));
    onResolve({ filter: new RegExp(Object.keys(vendored).join("|")) }, ({ path }) => vendoredFile(path));
  },
};

const forRolldown = {
  name: "commands",
  resolveId(specifier) {
    const file = vendoredFile(specifier);
    return file && { id: file.path, external: true, moduleSideEffects: file.sideEffects };
  },
  load: (path) => (ownModules.test(path) ? readOwnModule(path) : undefined),
  renderChunk(code) {
    const { target, minifyWhitespace, lineLimit } = common;
    return transform(code, { target, minifyWhitespace, lineLimit, legalComments: "none", sourcemap: true });
  },
};

/** Minifies the code, which V8 then parses sooner. Functions and classes keep their names, for stack traces. */
const minifier = {
  name: "minifier",
  renderChunk(code, { fileName }) {
    const keepNames = { function: true, class: true };
    const compress = { keepNames, target: common.target };
    const mangle = { keepNames, toplevel: true };
    // esbuild removes the white space later. This minifier would also turn all strings into slower template literals.
    return minify(fileName, code, { compress, mangle, codegen: { removeWhitespace: false }, sourcemap: true });
  },
};

const [folder, ...entries] = process.argv.slice(2);
const { dependencies, version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const common = {
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node20",
  // Jest cannot run `import()`.
  supported: { "dynamic-import": false },
  logLevel: "warning",
  // Strip comments, because V8 keeps the source in memory, and one non-Latin-1 character would double its size.
  // esbuild minifies no identifiers, so that stack traces stay readable.
  minifyWhitespace: true,
  lineLimit: 160,
  outExtension: { ".js": ".cjs" },
  metafile: true,
  absWorkingDir: root,
};

const { etcdctl, ...others } = Object.fromEntries(entries.map((entry) => entry.split("=")));
const partInputs = await bundleInParts({ etcdctl });
const commands = await build({
  ...common,
  entryPoints: others,
  external: Object.keys(dependencies),
  conditions: ["etcd-ts-workspace"],
  outdir: folder,
  // The maps refer to the sources of a clone, so the package leaves them out.
  sourcemap: true,
  sourcesContent: false,
  plugins: [forEsbuild],
  banner: { js: banner },
  define: { "import.meta.url": "importMetaUrl" },
});

const libraries = await build({
  ...common,
  entryPoints: vendored,
  external: ["pg-native"],
  // Only ES modules let the bundler drop the unused parts of the AWS SDK.
  mainFields: ["module", "main"],
  outdir: join(folder, "vendor"),
  define: {
    // The SDK would print a notice about its future Node.js support in the middle of the structured log.
    "process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED": '"true"',
    // A program that embeds the server may set this for its own copy of the driver.
    "process.env.NODE_PG_FORCE_NATIVE": '""',
  },
});

const pageInputs = JSON.parse(readFileSync(join(root, "packages/dashboard/dist/page-inputs.json"), "utf8"));
const bundled = packagesOf([
  ...Object.keys({ ...commands.metafile.inputs, ...libraries.metafile.inputs }),
  ...partInputs,
  ...pageInputs,
]);
writeFileSync(join(folder, "bundled.json"), `${JSON.stringify(bundled, undefined, 2)}\n`);
writeFileSync(join(folder, "licenses.txt"), licensesOf(bundled));

/**
 * Bundles a command with one file for each `import()`, and returns the paths of its inputs. esbuild cannot do that: it
 * would put everything that an `index.js` exports into the first file.
 */
async function bundleInParts(input) {
  const bundle = await rolldown({
    input,
    cwd: root,
    platform: "node",
    external: Object.keys(dependencies),
    makeAbsoluteExternalsRelative: false,
    resolve: { conditionNames: ["etcd-ts-workspace", "node", "import", "require", "default"] },
    plugins: [splitCodecs(), minifier, forRolldown],
  });
  const { output } = await bundle.write({
    dir: folder,
    format: "cjs",
    strict: true,
    dynamicImportInCjs: false,
    entryFileNames: "[name].cjs",
    chunkFileNames: partName,
    minify: false,
    sourcemap: true,
    sourcemapExcludeSources: true,
  });
  await bundle.close();
  return output.flatMap(({ moduleIds = [] }) => moduleIds.map((path) => slashedRelative(root, path)));
}

/**
 * Returns the unique name of a file that `etcdctl` loads on demand. The version keeps a running command from loading a
 * file of another release. Rolldown's `[hash]` would not work, because `lineLimit` can split its placeholder.
 */
function partName({ name, isDynamicEntry, moduleIds }) {
  const modules = moduleIds.map((path) => slashedRelative(root, path)).sort();
  const digest = createHash("sha256").update(modules.join("\n")).digest("hex").slice(0, 6);
  return `etcdctl-${isDynamicEntry ? name : "shared"}-${digest}-${version}.cjs`;
}

/** Returns the sorted folders of the npm packages that contain the files in `paths`. */
function packagesOf(paths) {
  const folders = paths.map((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0]);
  return [...new Set(folders.filter(Boolean))].sort();
}

/** Returns the license texts of the npm packages in `folders`. */
function licensesOf(folders) {
  const texts = folders.map((folder) => {
    const name = /node_modules\/((@[^/]+\/)?[^/]+)$/.exec(folder)[1];
    const file = readdirSync(join(root, folder)).find((one) => /^licen[cs]e/i.test(one));
    const { license } = JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
    return `${name}\n\n${file ? readFileSync(join(root, folder, file), "utf8").trim() : `License: ${license}`}\n`;
  });
  return [...new Set(texts)].join(`\n${"-".repeat(80)}\n\n`);
}
