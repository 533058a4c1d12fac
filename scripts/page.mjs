// Makes the dashboard's page with Vite, and puts it where the server finds it: each file beside its packed forms, which browsers are sent.
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, gzipSync } from "node:zlib";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const source = join(root, "packages/dashboard");
const made = join(source, "dist/page");

/** The last file that a build writes; newer than every source once the page is made. */
export const madePage = join(made, "index.html");

/** Makes the page anew when one of its sources was changed since. */
export function buildPage() {
  const madeMs = statSync(madePage, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const folders = [join(source, "src"), join(root, "packages/data/src")];
  const sources = folders.flatMap(filesBelow).filter((path) => !path.endsWith(".test.ts"));
  const all = [
    ...sources,
    join(source, "index.html"),
    join(source, "vite.config.mjs"),
    join(root, "package-lock.json"),
  ];
  if (all.every((path) => statSync(path).mtimeMs < madeMs)) return;
  const tool = join(root, "node_modules/vite/bin/vite.js");
  const done = spawnSync(process.execPath, [tool, "build", "--logLevel=warn"], { cwd: source, stdio: "inherit" });
  if (done.error) throw done.error;
  if (done.status !== 0) throw new Error("the dashboard's page could not be made");
}

/** Copies the page into a folder, with `x.br` and `x.gz` beside each file `x` that becomes smaller. */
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
