/** Runs a member on glibc 2.28, that of RHEL 8, through the dynamic linker of conda-forge's sysroot. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bin, runProgram, ServerProcess } from "../../harness/index.ts";
import { output } from "../deploy/index.ts";
import type { ReleaseFiles } from "./release-files.ts";
import { condaForge } from "./tools.ts";

/** Writes a command that runs the script `etcd` with `node` on the old glibc, and returns its path. */
async function onOldGlibc(dir: string, { node, etcd }: { node: string; etcd: string }): Promise<string> {
  const prefix = await condaForge(["gxx_impl_linux-64=14", "sysroot_linux-64=2.28"]);
  const glibc = join(prefix, "x86_64-conda-linux-gnu/sysroot/lib64");
  // The system's libstdc++ needs a newer glibc, so conda-forge's is used.
  const libraries = [glibc, join(prefix, "lib")].join(":");

  const command = join(dir, "etcd");
  const linker = `${glibc}/ld-linux-x86-64.so.2 --library-path ${libraries}`;
  writeFileSync(command, `#!/bin/sh\nexec ${linker} ${node} ${etcd} "$@"\n`, { mode: 0o755 });
  return command;
}

/** Checks that the archive's member stores a key and a password, which loads several addons, and saves a snapshot. */
export async function checkArchiveOnOldGlibc(dir: string, { unpacked }: ReleaseFiles): Promise<void> {
  const binary = await onOldGlibc(dir, { node: join(unpacked, "runtime/node"), etcd: join(unpacked, "bin/etcd") });
  const server = await ServerProcess.start({ binary });
  const etcdctl = (...args: string[]) => output([bin("etcdctl"), `--endpoints=${server.endpoint}`, ...args]);

  await etcdctl("put", "key", "value");
  await etcdctl("user", "add", "user:password");
  await etcdctl("defrag", "--command-timeout=60s");
  await etcdctl("snapshot", "save", join(dir, "snapshot.db"));
  assert.equal(await etcdctl("get", "key"), "key\nvalue\n");
  await server.stop();
}

/** Checks that a member with the prebuilt addons exits with the cause and the remedy. */
export async function checkPrebuiltOnOldGlibc(dir: string): Promise<void> {
  const binary = await onOldGlibc(dir, { node: process.execPath, etcd: bin("etcd") });
  const flags = ["--listen-client-urls=http://127.0.0.1:0", "--listen-peer-urls=http://127.0.0.1:0"];
  const args = [...flags, "--advertise-client-urls=http://127.0.0.1:2379"];

  const { code, stderr } = await runProgram(binary, args, { cwd: dir, timeout: 120_000 });
  assert.match(stderr, /lmdb needs a newer glibc .* use the release archive/);
  assert.equal(code, 1);
}
