/** Runs the Node of Windows under Wine 8, with stand-ins for what that lacks. */
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Resources } from "../../harness/index.ts";
import { output } from "../deploy/index.ts";
import { debian } from "../platforms/index.ts";
import { type Target, writeScript } from "./target.ts";

/** Programs in Rust and Go take random bytes from this function. */
const randomLibrary = `#include <windows.h>
#include <ntsecapi.h>
__declspec(dllexport) BOOL WINAPI ProcessPrng(void *bytes, SIZE_T size) { return RtlGenRandom(bytes, size); }`;

const growFirst = `
exports.open = (folder, options) => {
  const mapSize = 512 * 1024 * 1024;
  require("node:fs").truncateSync(folder + "/data.mdb", mapSize);
  return open(folder, { ...options, mapSize });
};`;

/** Wine can neither describe an output file that Linux has opened, nor set the keepalive of a connecting socket. */
const preload = `const fs = require("node:fs");
const { fstatSync } = fs;
fs.fstatSync = (fd, options) => (fd === 1 || fd === 2 ? fs.statSync(__filename) : fstatSync(fd, options));
require("node:net").Socket.prototype.setKeepAlive = function () { return this; };`;

/** Wine makes no links, and is slow. So the npm of Linux installs, with these flags. */
const forWindows = ["--os=win32", "--cpu=x64", "--no-bin-links", "--ignore-scripts", "--no-audit"];

/** Two scripts that run their arguments under Wine, where Node can write to a file but not to a pipe. */
export interface Wine {
  /** Prints the program's output once it has ended. */
  readonly run: string;
  /** Becomes Node, whose output goes to a file. */
  readonly node: string;
}

/** Creates a Wine prefix with Node and npm on its PATH. */
export async function openWine({ dir, defer }: Resources): Promise<Wine> {
  await debian("wine", "wine64", "gcc-mingw-w64-x86-64-win32");
  const node = ["--platform", "win-64", "--prefix", join(dir, "node"), "-c", "conda-forge", "nodejs=22"];
  await output(["micromamba", "create", "--yes", "--quiet", ...node]);

  writeFileSync(join(dir, "preload.cjs"), preload);
  const env = `export WINEPREFIX=${dir}/prefix WINEPATH=Z:${dir}/node WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml=
export NODE_OPTIONS='--require ${dir}/preload.cjs'`;
  const wine = `wine "$@" </dev/null >${dir}/$$.log 2>&1`;
  const run = writeScript(dir, "run", `${env}\n${wine}\ncode=$?\ntr -d '\\r' <${dir}/$$.log\nexit $code`);
  const server = writeScript(dir, "server", `${env}\nmkdir -p $WINEPREFIX\nexec wineserver "$@" >/dev/null 2>&1`);
  await output([server, "--persistent"]);
  defer(() => output([server, "--kill"]));
  await output([run, "winecfg", "-v", "win10"]);

  writeFileSync(join(dir, "random.c"), randomLibrary);
  const library = "prefix/drive_c/windows/system32/bcryptprimitives.dll";
  await output(["x86_64-w64-mingw32-gcc", "-shared", "-o", library, "random.c", "-ladvapi32"], { cwd: dir });
  return { run, node: writeScript(dir, "exec", `${env}\nset -- ${dir}/node/node.exe "$@"\nexec ${wine}`) };
}

/**
 * Changes the LMDB of one installation. Wine can neither map more than a file holds nor commit pages later, so the
 * sparse file grows first, and the commit becomes a call that always succeeds.
 */
function adaptLmdb(app: string): void {
  const addon = join(app, "node_modules/@lmdb/lmdb-win32-x64/node.napi.node");
  writeFileSync(addon, readFileSync(addon, "latin1").replaceAll("VirtualAlloc\0", "GetTickCount\0"), "latin1");
  appendFileSync(join(app, "node_modules/lmdb/dist/index.cjs"), growFirst);
}

/** Installs the package, and lets the npm of Windows write its shims. The two tools run through those. */
export async function installOnWine(app: string, { wine, tarball }: { wine: Wine; tarball: string }): Promise<Target> {
  writeFileSync(join(app, "package.json"), "{}");
  await output(["npm", "install", ...forWindows, tarball], { cwd: app });
  await output([wine.run, "cmd", "/c", "npm", "rebuild", "--ignore-scripts"], { cwd: app });
  adaptLmdb(app);
  // The cmd.exe of Wine stops at the jump with which a shim avoids a question after Ctrl-C.
  for (const path of ["etcd", "etcdctl", "etcdutl"].map((name) => join(app, `node_modules/.bin/${name}.cmd`)))
    writeFileSync(path, readFileSync(path, "utf8").replace(/^endLocal .* & (?="%_prog%")/m, ""));

  const shim = (name: string) => writeScript(app, name, `exec ${wine.run} cmd /c '${shimOf(app, name)}' "$@"`);
  return {
    app,
    etcd: writeScript(app, "etcd", `exec ${wine.node} ${app}/node_modules/etcd-ts/bin/npm-etcd.cjs "$@"`),
    etcdctl: shim("etcdctl"),
    etcdutl: shim("etcdutl"),
    node: writeScript(app, "node", `exec ${wine.run} node "$@"`),
  };
}

/** Returns the Windows path of npm's shim for a command. */
export function shimOf(app: string, name: string): string {
  return `Z:${app}/node_modules/.bin/${name}.cmd`.replaceAll("/", "\\");
}

/** Installs the dependencies of a clone, as its first command would. */
export async function prepareClone(cwd: string): Promise<void> {
  await output(["npm", "ci", ...forWindows], { cwd });
  copyFileSync(join(cwd, "package-lock.json"), join(cwd, "node_modules/.installed-lock"));
  adaptLmdb(cwd);
}
