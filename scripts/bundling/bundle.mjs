// Builds `dist/`, which is what `npm install` installs: each command and each entry of `exports` in package.json as one
// file plus shared chunks, the dashboard's page, and the types. Without bundling, loading four hundred modules one by
// one would double the start time. Also builds the separate client package. See docs/adr/0010-one-package.md and
// docs/adr/0025-client-package.md.

import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { copyPage, madePage } from "./page.mjs";
import { slashedRelative } from "./slashed.mjs";

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const packages = join(root, "packages");
const made = join(root, "dist");
/** The folder that `npm pack` ships as the package `@etcd-ts/client`. */
const clientBundle = join(packages, "client/dist/bundle");
/** The .proto files of the public API, shipped as `dist/proto/`. */
const protoFolder = join(packages, "proto/schema/api");

/** Map from the name of a command's bundle in `dist/` to its entry module in `packages/`. */
const commands = {
  etcd: "server/dist/main",
  "io-thread": "server/dist/adapters/threads/io-thread-main",
  "grpc-proxy": "proxy/dist/adapters/main",
  etcdctl: "ctl/dist/etcdctl-main",
  etcdutl: "ctl/dist/etcdutl-main",
};
/**
 * Map from the name of a library's bundle in `dist/` to its entry module in `packages/`. Each also gets type
 * declarations.
 */
const libraries = {
  client: "client/dist/index",
  embedded: "embedded/dist/index",
  raft: "raft/dist/index",
  wire: "wire/dist/index",
  "wire-node": "wire/dist/adapters/index",
  proto: "proto/dist/index",
};

/** The source of the package's main entry, which re-exports the client and the embedded server. */
const whole = `export * from "./client.js";\nexport * from "./embedded.js";\n`;
const wholeAsCommonJs = `module.exports = { ...require("./client.js"), ...require("./embedded.js") };\n`;

/** Rebuilds `dist/` and the client's own package if any input has changed since they were last bundled. */
export function bundle() {
  if (isFresh()) return;
  replaceFolder(clientBundle, (folder) => {
    runBundler("bundle-client.mjs", folder, { client: libraries.client });
    copyTypes(join(folder, "types"), { client: libraries.client });
    // The client's types refer to these, but its users do not need their doc comments.
    for (const part of ["wire", "proto/codec", "proto/generated"]) removeComments(join(folder, "types", part));
    indentWithTabs(join(folder, "types"));
    cpSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  });
  replaceFolder(made, (folder) => {
    runBundler("bundle-commands.mjs", folder, commands);
    runBundler("bundle-libraries.mjs", folder, libraries);
    writeFileSync(join(folder, "index.js"), whole);
    writeFileSync(join(folder, "cjs/index.js"), wholeAsCommonJs);
    copyPage(join(folder, "dashboard"));
    cpSync(protoFolder, join(folder, "proto"), { recursive: true });
    copyTypes(join(folder, "types"), libraries);
    writeTypesEntry(join(folder, "types"), "index", whole);
  });
}

/**
 * Calls `fill` on a new folder, then renames that folder to `path`. `path` is not filled in place, because servers may
 * be starting from its files.
 */
function replaceFolder(path, fill) {
  const fresh = `${path}.${process.pid}`;
  try {
    mkdirSync(fresh);
    fill(fresh);
    if (existsSync(path)) renameSync(path, `${fresh}.before`);
    renameSync(fresh, path);
  } finally {
    for (const left of [fresh, `${fresh}.before`]) rmSync(left, { recursive: true, force: true });
  }
}

/**
 * Indents the type declarations below a folder with tabs, which makes them 6 % smaller than the compiler's four spaces.
 */
function indentWithTabs(folder) {
  for (const name of readdirSync(folder, { recursive: true }).filter((path) => /\.d\.c?ts$/.test(path))) {
    const text = readFileSync(join(folder, name), "utf8");
    writeFileSync(
      join(folder, name),
      text.replace(/^(?: {4})+/gm, (spaces) => "\t".repeat(spaces.length / 4)),
    );
  }
}

function isFresh() {
  const madeMs = Math.min(...[made, clientBundle].map((folder) => modifiedMs(join(folder, "types"))));
  const compiled = readdirSync(packages).map((name) => join(packages, name, "tsconfig.tsbuildinfo"));
  const scripts = join(root, "scripts/bundling");
  const ours = readdirSync(scripts).map((name) => join(scripts, name));
  const protoFiles = readdirSync(protoFolder).map((name) => join(protoFolder, name));
  return [...compiled, ...ours, ...protoFiles, madePage].every((path) => modifiedMs(path) < madeMs);
}

/** Returns a file's modification time, or 0 if the file is missing. */
function modifiedMs(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/**
 * Runs a bundling script in a separate process. This module cannot import esbuild, because it is loaded before esbuild
 * is installed.
 */
function runBundler(script, folder, entries) {
  const args = Object.entries(entries).map(([name, path]) => `${name}=${join(packages, path)}.js`);
  const done = spawnSync(process.execPath, [join(root, "scripts/bundling", script), folder, ...args], {
    stdio: "inherit",
  });
  if (done.error) throw done.error;
  if (done.status !== 0) throw new Error(`scripts/bundling/${script} failed`);
}

/**
 * Copies the type declaration files that the entry points refer to, with workspace package names replaced by relative
 * paths. The files are marked as CommonJS, which both ES modules and CommonJS modules can import under
 * `module: node16`, so `.mts` and `.cts` files share one set of types.
 */
function copyTypes(folder, entries) {
  const placeOf = (path) => join(folder, slashedRelative(packages, path).replace("/dist/", "/"));
  const done = new Set();
  // Reference the library that `await using` needs, because it is newer than the default libraries of users' compilers.
  const reference = '/// <reference lib="esnext.disposable" />\n';
  for (const [name, path] of Object.entries(entries)) {
    copyWithImports(join(packages, `${path}.d.ts`), { placeOf, done });
    writeTypesEntry(folder, name, `${reference}export * from "./${path.replace("/dist/", "/")}.js";\n`);
  }
  writeFileSync(join(folder, "package.json"), '{ "type": "commonjs" }\n');
}

function writeTypesEntry(folder, name, text) {
  for (const ending of ["d.ts", "d.mts"]) writeFileSync(join(folder, `${name}.${ending}`), text);
}

function removeComments(folder) {
  for (const name of readdirSync(folder, { recursive: true }).filter((one) => one.endsWith(".d.ts"))) {
    const path = join(folder, name);
    writeFileSync(path, readFileSync(path, "utf8").replace(/^ *\/\*\*.*?\*\/\n/gms, ""));
  }
}

function copyWithImports(path, { placeOf, done }) {
  if (done.has(path)) return;
  done.add(path);
  const place = placeOf(path);
  const whole = readFileSync(path, "utf8").replace(/\n\/\/# sourceMappingURL=.*/, "");
  // The functions of a generated codec are exported only for other codecs.
  const text = /[/\\]generated[/\\]/.test(path) ? whole.replace(/^export declare function .*\n/gm, "") : whole;
  const rewritten = text.replace(/(\bfrom |\bimport\(|\bimport )"([^"]+)"/g, (match, before, specifier) => {
    const target = declarationOf(path, specifier);
    if (target === undefined) return match;
    copyWithImports(target, { placeOf, done });
    const way = slashedRelative(dirname(place), placeOf(target)).replace(/\.d\.ts$/, ".js");
    return `${before}"${way.startsWith(".") ? way : `./${way}`}"`;
  });
  mkdirSync(dirname(place), { recursive: true });
  writeFileSync(place, rewritten);
}

/**
 * Resolves an import in the declaration file `path` to its `.d.ts` file; undefined for modules outside this project.
 */
function declarationOf(path, specifier) {
  if (specifier.startsWith(".")) return join(dirname(path), specifier.replace(/\.(ts|js)$/, ".d.ts"));
  const [, name, entry] = /^@etcd-ts\/([a-z]+)(\/node)?$/.exec(specifier) ?? [];
  return name && join(packages, name, "dist", entry ? "adapters" : "", "index.d.ts");
}
