// Makes `dist/`, which is what `npm install` gives its users: each command and each entry of `exports` in package.json as one file beside
// the pieces that they share, the dashboard's page, and the types. Loading four hundred modules one by one would take as long as everything
// else at a start. Libraries stay outside those for programs, and are the same ones.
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
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { copyPage, madePage } from "./page.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const packages = join(root, "packages");
const made = join(root, "dist");
/** The .proto files of the public API, shipped as `dist/proto/`. */
const protoFolder = join(packages, "proto/schema/api");

/** Programs by the name of their file in `dist/`. */
const commands = {
  etcd: "server/dist/main",
  "grpc-proxy": "proxy/dist/adapters/main",
  etcdctl: "ctl/dist/etcdctl-main",
  etcdutl: "ctl/dist/etcdutl-main",
};
/** Modules to import, by the same; each has types too. */
const libraries = {
  client: "client/dist/index",
  embedded: "embedded/dist/index",
  raft: "raft/dist/index",
  wire: "wire/dist/index",
  "wire-node": "wire/dist/adapters/index",
  proto: "proto/dist/index",
};

/** The entry without a subpath: client and server. */
const whole = `export * from "./client.js";\nexport * from "./embedded.js";\n`;

/** Makes `dist/` anew when a package was compiled since. */
export function bundle() {
  if (isFresh()) return;
  const fresh = `${made}.${process.pid}`;
  try {
    mkdirSync(fresh);
    bundleCommands(fresh);
    // Who imports two of them gets the same classes from both.
    bundleModules(libraries, fresh, ["--splitting", "--chunk-names=parts/[hash]"]);
    writeFileSync(join(fresh, "index.js"), whole);
    copyPage(join(fresh, "dashboard"));
    cpSync(protoFolder, join(fresh, "proto"), { recursive: true });
    copyTypes(join(fresh, "types"));
    // Servers may be starting from the files of before.
    if (existsSync(made)) renameSync(made, `${fresh}.before`);
    renameSync(fresh, made);
  } finally {
    for (const left of [fresh, `${fresh}.before`]) rmSync(left, { recursive: true, force: true });
  }
}

function isFresh() {
  const madeMs = modifiedMs(join(made, "types"));
  const isOlder = (path) => (modifiedMs(path) ?? 0) < madeMs;
  const compiled = readdirSync(packages).map((name) => join(packages, name, "tsconfig.tsbuildinfo"));
  const ours = ["bundle.mjs", "bundle-commands.mjs"].map((name) => join(root, "scripts", name));
  const protoFiles = readdirSync(protoFolder).map((name) => join(protoFolder, name));
  return madeMs !== undefined && [...compiled, ...ours, ...protoFiles, madePage].every(isOlder);
}

function modifiedMs(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}

function bundleCommands(folder) {
  const entries = Object.entries(commands).map(([name, path]) => `${name}=${join(packages, path)}.js`);
  run(process.execPath, [join(root, "scripts/bundle-commands.mjs"), folder, ...entries]);
}

function bundleModules(entries, folder, options = []) {
  const tool = join(root, "node_modules/esbuild/bin/esbuild");
  const sources = Object.entries(entries).map(([name, path]) => `${name}=${join(packages, path)}.js`);
  const form = ["--bundle", "--platform=node", "--format=esm", "--target=node20", "--log-level=warning"];
  const args = [...sources, ...form, ...options, ...outside(), `--outdir=${folder}`];
  run(tool, args);
}

function run(program, args) {
  const done = spawnSync(program, args, { cwd: root, stdio: "inherit" });
  if (done.error) throw done.error;
  if (done.status !== 0) throw new Error("the modules could not be put together");
}

/** Names the libraries that are installed beside us. */
function outside() {
  const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return Object.keys(dependencies).map((name) => `--external:${name}`);
}

/** Copies the declarations that the libraries' own refer to, with our packages found by their place instead of their name. */
function copyTypes(folder) {
  const placeOf = (path) => join(folder, relative(packages, path).replace("/dist/", "/"));
  const wanted = Object.values(libraries).map((path) => join(packages, `${path}.d.ts`));
  for (const path of new Set(wanted)) copyWithImports(path, { placeOf, done: new Set() });
  // `await using` is newer than what compilers take for granted.
  const reference = '/// <reference lib="esnext.disposable" />\n';
  for (const [name, path] of Object.entries(libraries))
    writeFileSync(join(folder, `${name}.d.ts`), `${reference}export * from "./${path.replace("/dist/", "/")}.js";\n`);
  writeFileSync(join(folder, "index.d.ts"), whole);
}

function copyWithImports(path, { placeOf, done }) {
  if (done.has(path)) return;
  done.add(path);
  const place = placeOf(path);
  const text = readFileSync(path, "utf8").replace(/\n\/\/# sourceMappingURL=.*/, "");
  const rewritten = text.replace(/(\bfrom |\bimport\(|\bimport )"([^"]+)"/g, (whole, before, specifier) => {
    const target = declarationOf(path, specifier);
    if (target === undefined) return whole;
    copyWithImports(target, { placeOf, done });
    const way = relative(dirname(place), placeOf(target)).replace(/\.d\.ts$/, ".js");
    return `${before}"${way.startsWith(".") ? way : `./${way}`}"`;
  });
  mkdirSync(dirname(place), { recursive: true });
  writeFileSync(place, rewritten);
}

/** The declarations behind an import in those of `path`; undefined for those of others. */
function declarationOf(path, specifier) {
  if (specifier.startsWith(".")) return join(dirname(path), specifier.replace(/\.(ts|js)$/, ".d.ts"));
  const [, name, entry] = /^@etcd-ts\/([a-z]+)(\/node)?$/.exec(specifier) ?? [];
  return name && join(packages, name, "dist", entry ? "adapters" : "", "index.d.ts");
}
