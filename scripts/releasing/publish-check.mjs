// Tests an unpacked release archive before it is published.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { tooNewSymbols } from "./symbol-versions.mjs";

const timeoutMs = 120_000;

/**
 * Rejects unless the archive has this version, needs at most glibc 2.28, and keeps a key in its store across a restart.
 */
export async function checkArchive(folder, { version, work }) {
  const built = JSON.parse(readFileSync(join(folder, "dist/build.json"), "utf8"));
  if (built.version !== version) throw new Error(`the archive has version ${built.version}, not ${version}`);

  const tooNew = tooNewSymbols(folder);
  if (tooNew.length > 0) throw new Error(`the archive would not run on glibc 2.28:\n${tooNew.join("\n")}`);

  await runOnMember(folder, { work, command: ["put", "release", version] });
  const stored = await runOnMember(folder, { work, command: ["get", "release", "--print-value-only"] });
  if (stored.trim() !== version) throw new Error(`after a restart, the archive's member returned "${stored}"`);
}

/**
 * Starts the archive's member on Unix sockets in `work`, runs one command of its etcdctl, and stops it. Returns the
 * output.
 */
async function runOnMember(folder, { work, command }) {
  const client = "unix://client:0";
  const peer = "unix://peer:0";
  const flags = [
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
    "--log-level=error",
  ];
  const member = spawn(join(folder, "etcd"), flags, { cwd: work, stdio: "inherit", timeout: 2 * timeoutMs });
  const exited = once(member, "exit");

  try {
    const timeouts = [`--dial-timeout=${timeoutMs}ms`, `--command-timeout=${timeoutMs}ms`];
    const args = [`--endpoints=${client}`, ...timeouts, ...command];
    return execFileSync(join(folder, "etcdctl"), args, { cwd: work, encoding: "utf8" });
  } finally {
    member.kill();
    await exited;
  }
}
