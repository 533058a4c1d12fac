// `npm run release -- [FOLDER] [--prebuilt]`: writes the files of a release for this platform into FOLDER (default
// `release/`), and publishes nothing. On Linux it compiles LMDB's addon for glibc 2.28, unless `--prebuilt` is given.
// Two builds of a commit with the same Node, npm and compiler are identical. docs/install.md lists the files.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { checksumsOf } from "./releasing/release-checksums.mjs";
import { libatomic, licensesOf, runtimePackages, sbomOf, shippedPackages } from "./releasing/release-dependencies.mjs";
import { launcherOf } from "./releasing/release-launcher.mjs";
import { canCompileLmdb, replaceLmdbAddon } from "./releasing/release-lmdb.mjs";
import { writeTarball } from "./releasing/release-tar.mjs";
import { build, describeBuild, install, root, run } from "./setup.mjs";

const { values, positionals } = parseArgs({ allowPositionals: true, options: { prebuilt: { type: "boolean" } } });
const out = resolve(positionals[0] ?? join(root, "release"));
const { version, commit } = describeBuild();
const name = `etcd-ts-v${version}-${process.platform}-${process.arch === "x64" ? "amd64" : process.arch}`;

if (Object.entries(process.config.variables).some(([key, value]) => key.startsWith("node_shared") && value === true))
  fail(`${process.execPath} needs shared libraries that the archive would lack; use a build from nodejs.org`);

mkdirSync(out, { recursive: true });
if (readdirSync(out).length > 0) fail(`${out} is not empty; delete it or name another folder`);
if (!/^[0-9a-f]+$/.test(commit)) console.warn(`warning: these sources are not those of a commit (${commit})`);

run(process.execPath, [join(root, "scripts/version.mjs"), "--check"]);
install();
build();

const work = mkdtempSync(join(tmpdir(), "etcd-ts-release-"));
process.on("exit", () => rmSync(work, { recursive: true, force: true }));

writePackage("./packages/client", `etcd-ts-client-${version}.tgz`);
const unpacked = writePackage(".", `etcd-ts-${version}.tgz`);
writeTarball(join(out, `etcd-ts-chart-${version}.tgz`), { parent: join(root, "deploy/helm"), name: "etcd-ts" });
writeArchive(unpacked);

// SHA256SUMS is written last, so that it covers every other file.
const sums = checksumsOf(out);
writeFileSync(join(out, "SHA256SUMS"), sums);
process.stdout.write(sums);

/**
 * Writes the tarball of an npm package, and returns a folder with its files. The output of `npm pack` is repacked,
 * because it has file modes that depend on the umask.
 */
function writePackage(source, file) {
  const parent = mkdtempSync(join(work, "package-"));
  run("npm", ["pack", "--silent", "--ignore-scripts", "--pack-destination", parent, source]);
  run("tar", ["-xzf", join(parent, file), "-C", parent]);

  // Only the clone is private, which prevents an accidental `npm publish` in it.
  const manifest = join(parent, "package/package.json");
  writeFileSync(manifest, readFileSync(manifest, "utf8").replace(/^ {2}"private": true,\n/m, ""));

  writeTarball(join(out, file), { parent, name: "package" });
  return join(parent, "package");
}

/** Writes the self-contained archive: the npm package, its dependencies, this Node, and a launcher for each command. */
function writeArchive(packageFolder) {
  const folder = join(work, name);
  renameSync(packageFolder, folder);

  for (const path of runtimePackages())
    cpSync(join(root, path), join(folder, path), {
      recursive: true,
      filter: (source) => basename(source) !== "node_modules",
    });

  if (process.platform === "linux" && !values.prebuilt) {
    if (canCompileLmdb()) replaceLmdbAddon(folder);
    else console.warn("warning: this archive needs glibc 2.34; install micromamba to build one for glibc 2.28");
  }

  cpSync(process.execPath, join(folder, "runtime/node"));
  if (libatomic !== undefined) cpSync(libatomic, join(folder, "runtime/lib/libatomic.so.1"), { dereference: true });

  const installation = {
    build: readFileSync(join(folder, "dist/build.json"), "utf8").trim(),
    places: [`/opt/${name}`, "/opt/etcd-ts"],
    hasLibraries: libatomic !== undefined,
  };
  for (const command of ["etcd", "etcdctl", "etcdutl"])
    writeFileSync(join(folder, command), launcherOf(command, installation), { mode: 0o755 });

  const shipped = shippedPackages();
  for (const [file, text] of [
    ["third-party-licenses.txt", licensesOf(shipped)],
    ["sbom.cdx.json", sbomOf(shipped, { version, commit })],
  ]) {
    writeFileSync(join(folder, file), text);
    writeFileSync(join(out, `${name}.${file}`), text);
  }

  writeTarball(join(out, `${name}.tar.gz`), { parent: work, name });
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
