// `node scripts/bundling/bundle-page.mjs FOLDER`: bundles the dashboard. All its URLs are relative, so that it works
// below any path.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = fileURLToPath(new URL("../..", import.meta.url));
const source = "packages/dashboard";
const sourceUrl = /(?<=")\.\/(src\/[^"]+)/g;
const html = readFileSync(join(root, source, "index.html"), "utf8");
const [folder] = process.argv.slice(2);

rmSync(folder, { recursive: true, force: true });
const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: [...html.matchAll(sourceUrl)].map(([, path]) => `${source}/${path}`),
  outdir: join(folder, "assets"),
  entryNames: "[name]-[hash]",
  loader: { ".svg": "copy" },
  bundle: true,
  splitting: true,
  format: "esm",
  minify: true,
  charset: "utf8",
  legalComments: "none",
  // These are the first browser versions that support the CSS function `light-dark()`, which the style sheet uses.
  target: ["chrome123", "firefox120", "safari17.5"],
  logLevel: "warning",
  metafile: true,
});

// The license notices and the SBOM are derived from the files whose code is in the page.
const outputs = Object.entries(metafile.outputs);
const inputs = outputs.flatMap(([, output]) => Object.keys(output.inputs));
writeFileSync(join(folder, "../page-inputs.json"), JSON.stringify(inputs));

const assetOf = (path) => basename(outputs.find(([, { entryPoint }]) => entryPoint === `${source}/${path}`)[0]);
writeFileSync(
  join(folder, "index.html"),
  html.replace(sourceUrl, (_, path) => `./assets/${assetOf(path)}`),
);
