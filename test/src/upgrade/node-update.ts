/**
 * Runs one installation under another Node release, then under the current one. No file from the first run may break
 * the second.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { ServerProcess } from "../harness/index.ts";
import { cacheDir, type Release, workingTree } from "./releases.ts";

const runFile = promisify(execFile);

/**
 * Throws if the server or `etcdctl` fails after a Node update. The installation also contains the compile cache that
 * `release` writes.
 */
export async function checkNodeUpdate(release: Release): Promise<string> {
  const other = await installOtherNode();
  const folder = mkdtempSync(join(tmpdir(), "etcd-upgrade-"));
  const install = (root: string) => {
    for (const name of ["bin", "dist", "package.json"])
      cpSync(join(root, name), join(folder, name), { recursive: true });
  };
  const envOf = (bin: string) => ({
    PATH: [bin, process.env["PATH"]].join(delimiter),
    NODE_COMPILE_CACHE: join(folder, "node-cache"),
  });
  const etcdctl = (args: string[], bin: string) =>
    runFile(join(folder, "bin/etcdctl"), args, { env: { ...process.env, ...envOf(bin) } });
  try {
    symlinkSync(join(workingTree, "node_modules"), join(folder, "node_modules"));
    install(release.root);
    rmSync(join(folder, "dist/compiled"), { recursive: true, force: true });
    await etcdctl(["version"], other.bin);
    assert.notDeepEqual(readdirSync(join(folder, "dist/compiled")), []);
    install(workingTree);
    const filesOf = () => readdirSync(join(folder, "dist"), { recursive: true }).sort();
    const installed = filesOf();
    for (const [bin, command, expected] of [
      [other.bin, ["put", "key", "value"], "OK\n"],
      [dirname(process.execPath), ["get", "key"], "key\nvalue\n"],
    ] as const) {
      const options = { binary: join(folder, "bin/etcd"), dataDir: join(folder, "data"), env: envOf(bin) };
      const server = await ServerProcess.start(options);
      const { stdout } = await etcdctl(["--endpoints", server.endpoint, ...command], bin).finally(() => server.stop());
      assert.equal(stdout, expected);
    }
    assert.deepEqual(filesOf(), installed, "a start wrote into the installation");
    return `Node ${other.version}, then ${process.versions.node}`;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Installs from npm a release of Node 20 other than the running one, unless it is cached. Returns its version and the
 * directory of its executable.
 */
export async function installOtherNode(): Promise<{ version: string; bin: string }> {
  const version = process.versions.node === "20.19.0" ? "20.19.1" : "20.19.0";
  const prefix = join(cacheDir, `node-${version}`);
  const platform = `${process.platform}-${process.arch}`;
  const name = platform === "darwin-arm64" ? `node-bin-${platform}` : `node-${platform}`;
  const bin = join(prefix, "node_modules", name, "bin");
  if (!existsSync(join(bin, "node"))) {
    mkdirSync(prefix, { recursive: true });
    const args = ["install", "--prefix", prefix, "--no-save", "--ignore-scripts", `${name}@${version}`];
    await runFile("npm", args, { timeout: 5 * 60_000 });
  }
  return { version, bin };
}
