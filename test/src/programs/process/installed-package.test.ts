import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

interface Manifest {
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

const root = new URL("../../../../", import.meta.url);
const readManifest = (path: string) => JSON.parse(readFileSync(new URL(path, root), "utf8")) as Manifest;

test("the installed package depends on its native libraries in the exact versions that its workspaces use", () => {
  const { dependencies = {} } = readManifest("package.json");
  // The dashboard's libraries are bundled into its page.
  const names = readdirSync(new URL("packages/", root)).filter((name) => name !== "dashboard");
  const parts = names.map((name) => readManifest(`packages/${name}/package.json`));
  const needed = parts.flatMap((part) => Object.entries(part.dependencies ?? {}));
  const outside = needed.filter(([name]) => name in dependencies);
  assert.deepEqual(dependencies, Object.fromEntries(outside.sort()));
  for (const version of Object.values(dependencies)) assert.match(version, /^\d/);
});

test("etcd --version prints both the package's version and etcd's", () => {
  const { version } = readManifest("package.json");
  const printed = execFileSync(fileURLToPath(new URL("bin/etcd", root)), ["--version"], { encoding: "utf8" });
  assert.match(printed, /^etcd Version: 3\./);
  assert.ok(printed.endsWith(`\netcd-ts Version: ${version}\n`));
});

test("the lock file lets npm install the bundler's addon on Node 22.11, on which it works", () => {
  const { packages } = JSON.parse(readFileSync(new URL("package-lock.json", root), "utf8"));
  const addons = Object.keys(packages).filter((path) => path.startsWith("node_modules/@rolldown/binding-"));

  assert.ok(addons.length > 0);
  for (const path of addons) assert.equal(packages[path].engines, undefined, `remove "engines" from ${path}`);
});
