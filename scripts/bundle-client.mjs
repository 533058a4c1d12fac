// `node scripts/bundle-client.mjs FOLDER NAME=FILE`: bundles the package `@etcd-ts/client` into one CommonJS file, which `import`,
// `require`, Jest and bundlers can all load. See docs/adr/0025-client-package.md.
import { readFileSync } from "node:fs";
import { build, transform } from "esbuild";

/** Loads Node's own modules without `require`, which does not exist when a user bundles this file into an ES module. */
const builtInModules = {
  name: "built-in-modules",
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: "built-in" }));
    onLoad({ filter: /.*/, namespace: "built-in" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

/** Shortens the local names in the generated codecs, which are half of the bundle. */
const shortCodecs = {
  name: "short-codecs",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/proto\/dist\/generated\/.*\.js$/ }, async ({ path }) => ({
      contents: (await transform(readFileSync(path, "utf8"), { minify: true, format: "esm" })).code,
    })),
};

const [folder, entry] = process.argv.slice(2);
await build({
  entryPoints: Object.fromEntries([entry.split("=")]),
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node20",
  // Other names are kept for stack traces, and lines stay short because Node prints the line of an uncaught error.
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 120,
  logLevel: "warning",
  outdir: folder,
  outExtension: { ".js": ".cjs" },
  plugins: [builtInModules, shortCodecs],
});
