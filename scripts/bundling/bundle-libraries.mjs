// `node scripts/bundling/bundle-libraries.mjs FOLDER NAME=FILE…`: bundles the modules that programs import, one file
// for each entry plus shared chunks, so that a class has the same identity in every entry. `FOLDER/cjs` gets the same
// files as CommonJS, for loaders that cannot `require` an ES module, such as Jest's. The server is not among them: its
// entry only refers to the bundle of the `etcd` command, which must be in FOLDER already.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";
import { slashedRelative } from "./slashed.mjs";

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const forNode = { platform: "node", target: "node20", logLevel: "warning" };

/**
 * Makes `EtcdServer` import the server by a computed name, which file tracers follow, but bundlers do not. The server
 * needs native modules and the dashboard's files, so it is always loaded from the installed package, and a bundle of
 * the client contains none of it.
 */
const hideServer = {
  name: "hide-server",
  setup: ({ onLoad }) =>
    onLoad({ filter: /[/\\]packages[/\\]embedded[/\\]dist[/\\]member-group\.js$/ }, ({ path }) => ({
      contents: `var serverEntry = "etcd-ts/internal/server";\n${readFileSync(path, "utf8")}`.replace(
        'import("@etcd-ts/server")',
        "import(/* webpackIgnore: true */ /* @vite-ignore */ serverEntry)",
      ),
      loader: "js",
    })),
};

const [folder, ...entries] = process.argv.slice(2);
const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const { outputFiles } = await build({
  ...forNode,
  entryPoints: Object.fromEntries(entries.map((entry) => entry.split("="))),
  external: Object.keys(dependencies),
  // Only the flag table may be imported statically. The server's index would add a chunk for each of its lazy loads.
  alias: { "@etcd-ts/server": "./packages/server/dist/config/flag-table.js" },
  conditions: ["etcd-ts-workspace"],
  bundle: true,
  format: "esm",
  splitting: true,
  chunkNames: "parts/[hash]",
  outdir: folder,
  plugins: [hideServer],
  absWorkingDir: root,
  write: false,
});
for (const { path, text } of outputFiles) {
  const twin = join(folder, "cjs", slashedRelative(folder, path));
  write(path, text);
  write(twin, await toCommonJs(text, slashedRelative(dirname(twin), path)));
}
write(join(folder, "cjs/package.json"), '{ "type": "commonjs", "sideEffects": false }\n');

// Turbopack's tracer skips every import that its bundler skips. So Node and tracers get entries that show the server,
// while bundlers get the plain ones through the export condition `module`.
const tracerHint = `var serverEntry = "etcd-ts/internal/server";
function neverCalled() {
  return import(/* webpackIgnore: true */ /* turbopackIgnore: false */ /* @vite-ignore */ serverEntry);
}
`;
for (const name of ["index", "embedded"])
  write(join(folder, `${name}-traced.js`), `export * from "./${name}.js";\n${tracerHint}`);

// The variable keeps Node from scanning the large bundle for the names of its exports.
const serverNames = Object.keys(createRequire(import.meta.url)(join(folder, "etcd.cjs"))).join(", ");
write(join(folder, "cjs/server.js"), 'const server = require("../etcd.cjs");\nmodule.exports = server;\n');
write(join(folder, "server.js"), `import server from "./cjs/server.js";\nexport const { ${serverNames} } = server;\n`);

/**
 * Converts an ES module to CommonJS. `import.meta.url` still points to `originalPath`, because the module locates other
 * files relative to that URL.
 */
async function toCommonJs(text, originalPath) {
  const url = `require("node:url").pathToFileURL(require("node:path").join(__dirname, "${originalPath}")).href`;
  const { code } = await transform(text, {
    ...forNode,
    format: "cjs",
    supported: { "dynamic-import": false },
    define: { "import.meta.url": "importMetaUrl" },
    banner: `"use strict";${text.includes("import.meta.url") ? `\nconst importMetaUrl = ${url};` : ""}`,
  });
  return code;
}

function write(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
