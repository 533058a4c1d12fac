// Compiles LMDB's addon for glibc 2.28, with conda-forge's compiler and sysroot. The prebuilt addon needs glibc 2.34,
// which RHEL 8, Debian 11 and Ubuntu 20.04 lack. The compiler and the result are cached.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { root, run } from "../setup.mjs";

const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "etcd-ts");
const { platform, target } =
  process.arch === "arm64"
    ? { platform: "linux-aarch64", target: "aarch64-conda-linux-gnu" }
    : { platform: "linux-64", target: "x86_64-conda-linux-gnu" };
const toolchain = [`gxx_impl_${platform}=14`, `sysroot_${platform}=2.28`];

// The sources and settings are those of the package's binding.gyp for its Node-API build, which works with every
// release of Node.
const liblmdb = "dependencies/lmdb/libraries/liblmdb";
const cSources = [`${liblmdb}/mdb.c`, `${liblmdb}/midl.c`, `${liblmdb}/chacha8.c`, "dependencies/lz4/lib/lz4.c"];
const defines = [
  "MDB_MAXKEYSIZE=0",
  "MDB_USE_ROBUST",
  "NAPI_DISABLE_CPP_EXCEPTIONS",
  "NODE_GYP_MODULE_NAME=lmdb",
  "BUILDING_NODE_EXTENSION",
  "_LARGEFILE_SOURCE",
  "_FILE_OFFSET_BITS=64",
];
const flags = ["-O3", "-w", "-fPIC", "-pthread", "-fvisibility=hidden", ...defines.map((name) => `-D${name}`)];
const cxxFlags = ["-std=gnu++17", "-fno-rtti", "-fno-exceptions", "-fno-strict-aliasing"];
/** libstdc++ is linked statically and hidden, so that the addon works with the older one that Node has loaded. */
const linkFlags = ["-shared", "-pthread", "-s", "-static-libstdc++", "-static-libgcc", "-Wl,--exclude-libs,ALL"];

/** Returns whether `micromamba`, which installs the compiler, is on the PATH. */
export function canCompileLmdb() {
  return spawnSync("micromamba", ["--version"]).status === 0;
}

/** Replaces the prebuilt addons in the unpacked archive `folder` with one that is compiled for glibc 2.28. */
export function replaceLmdbAddon(folder) {
  const prebuilt = join(folder, `node_modules/@lmdb/lmdb-linux-${process.arch}`);
  for (const file of readdirSync(prebuilt)) if (file.endsWith(".node")) rmSync(join(prebuilt, file));

  cpSync(compiledAddon(), join(prebuilt, "node.napi.glibc.node"));
}

function compiledAddon() {
  const lmdb = join(root, "node_modules/lmdb");
  const { version } = JSON.parse(readFileSync(join(lmdb, "package.json"), "utf8"));
  const settings = JSON.stringify([process.version, toolchain, flags, cxxFlags, linkFlags]);
  const output = join(cache, `lmdb-${version}-${createHash("sha256").update(settings).digest("hex").slice(0, 12)}`);
  const addon = join(output, "lmdb.node");
  if (existsSync(addon)) return addon;

  const nodeHeaders = join(dirname(dirname(process.execPath)), "include/node");
  if (!existsSync(nodeHeaders))
    throw new Error(`Node's headers are not in ${nodeHeaders}; use a build from nodejs.org`);
  const includes = [nodeHeaders, "../node-addon-api", "dependencies/lz4/lib", liblmdb].map((path) => `-I${path}`);
  const compiler = installToolchain();
  mkdirSync(output, { recursive: true });

  // The paths of the sources are relative, so that the result does not depend on the folder of the clone.
  const cxxSources = readdirSync(join(lmdb, "src")).filter((file) => file.endsWith(".cpp"));
  const objects = [...cSources, ...cxxSources.sort().map((file) => `src/${file}`)].map((source, index) => {
    const object = join(output, `${index}.o`);
    const [program, ...language] = source.endsWith(".c") ? [`${compiler}-gcc`] : [`${compiler}-g++`, ...cxxFlags];
    run(program, [...language, ...flags, ...includes, "-c", source, "-o", object], { cwd: lmdb });
    return object;
  });

  run(`${compiler}-g++`, [...linkFlags, ...objects, "-o", `${addon}.partial`]);
  renameSync(`${addon}.partial`, addon);
  return addon;
}

/** Installs the compilers unless they are cached, and returns the common start of their paths. */
function installToolchain() {
  const prefix = join(cache, "conda", toolchain.join("-").replaceAll("=", "-"));
  const compiler = join(prefix, "bin", target);
  if (!existsSync(`${compiler}-g++`))
    run("micromamba", ["create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", ...toolchain]);
  return compiler;
}
