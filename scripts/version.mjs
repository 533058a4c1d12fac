// The version has one source, `version` in the root package.json. `npm version X.Y.Z --no-git-tag-version` changes it
// and then runs this script, which updates the copies that npm and Helm need in files of their own. With `--check`, a
// stale copy is an error instead.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./setup.mjs";

/** Map from each file that holds a copy of the version to the pattern that matches that copy. */
const copies = {
  "packages/client/package.json": /(?<=^ {2}"version": ")[^"]+/m,
  "package-lock.json": /(?<="name": "(?:etcd-ts|@etcd-ts\/client)",\s+"version": ")[^"]+/g,
  "deploy/helm/etcd-ts/Chart.yaml": /(?<=^(?:version|appVersion): ).+/gm,
};

const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
for (const [file, pattern] of Object.entries(copies)) {
  const text = readFileSync(join(root, file), "utf8");
  if (text.search(pattern) < 0) throw new Error(`${file} has no version`);

  const updated = text.replace(pattern, version);
  if (updated === text) continue;

  if (process.argv.includes("--check")) {
    console.error(`${file} does not have version ${version}; run \`npm run version\``);
    process.exitCode = 1;
  } else writeFileSync(join(root, file), updated);
}
