// `node scripts/bundling/bundle-client.mjs FOLDER NAME=FILE`: bundles the package `@etcd-ts/client` into one CommonJS
// file, which `import`, `require`, Jest and bundlers can all load. See docs/adr/0025-client-package.md.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build, transform } from "esbuild";

/**
 * An esbuild plugin that loads Node's built-in modules without `require`, which is missing if a user rebundles the
 * client as ESM.
 */
const builtInModules = {
  name: "built-in-modules",
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: "built-in" }));
    onLoad({ filter: /.*/, namespace: "built-in" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

/** An esbuild plugin that minifies the generated protobuf codecs, which make up half of the bundle. */
const shortCodecs = {
  name: "short-codecs",
  setup: ({ onLoad }) =>
    onLoad({ filter: /[/\\]proto[/\\]dist[/\\]generated[/\\].*\.js$/ }, async ({ path }) => ({
      contents: (await transform(readFileSync(path, "utf8"), { minify: true, format: "esm" })).code,
    })),
};

const [folder, entry] = process.argv.slice(2);
const [name, source] = entry.split("=");
await build({
  entryPoints: { [name]: source },
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node20",
  // Identifiers outside the protobuf codecs are not minified, so that stack traces stay readable. Lines stay short
  // because Node prints the source line of an uncaught error.
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 120,
  logLevel: "warning",
  outdir: folder,
  outExtension: { ".js": ".cjs" },
  plugins: [builtInModules, shortCodecs],
});

// esbuild keeps to `lineLimit` by continuing strings with a backslash. Join those lines again: Rollup's CommonJS plugin
// indents every line, which would change the strings.
const file = join(folder, `${name}.cjs`);
writeFileSync(file, readFileSync(file, "utf8").replace(/(?<!\\)((?:\\\\)*)\\\n/g, "$1"));
