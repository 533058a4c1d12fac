// Builds the dashboard, and copies it to where the server finds it, with Brotli and gzip versions of its files.
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, gzipSync } from "node:zlib";

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const source = join(root, "packages/dashboard");
const bundler = join(root, "scripts/bundling/bundle-page.mjs");
const made = join(source, "dist/page");

/** The last file that a build writes; it is newer than every source if the build is up to date. */
export const madePage = join(made, "index.html");

/** Rebuilds the dashboard if one of its sources has changed since the last build. */
export function buildPage() {
  const madeMs = statSync(madePage, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const folders = [join(source, "src"), join(root, "packages/data/src")];
  const sources = folders.flatMap(filesBelow).filter((path) => !path.endsWith(".test.ts"));
  const all = [...sources, join(source, "index.html"), bundler, join(root, "package-lock.json")];
  if (all.every((path) => statSync(path).mtimeMs < madeMs)) return;

  const done = spawnSync(process.execPath, [bundler, made], { stdio: "inherit" });
  if (done.error) throw done.error;
  if (done.status !== 0) throw new Error("cannot build the dashboard");
}

/** Copies the page into a folder, and adds `x.br` and `x.gz` for each file `x` that gets smaller when compressed. */
export function copyPage(folder) {
  cpSync(made, folder, { recursive: true });
  for (const path of filesBelow(folder)) {
    const content = readFileSync(path);
    const packed = { br: brotliCompressSync(content), gz: gzipSync(content, { level: 9 }) };
    for (const [ending, bytes] of Object.entries(packed))
      if (bytes.length < content.length) writeFileSync(`${path}.${ending}`, bytes);
  }
}

function filesBelow(folder) {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}
