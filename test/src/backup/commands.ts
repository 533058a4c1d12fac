/** Runs this project's command line tools. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { eventually } from "../harness/index.ts";

/** The folder of `etcd`, `etcdctl` and `etcdutl`. */
export const binFolder: string = fileURLToPath(new URL("../../../bin", import.meta.url));

/** The exit code of a command, and its stdout followed by its stderr. */
export interface Ran {
  readonly code: number;
  readonly output: string;
}

/** Runs a tool to its end, whatever its exit code. */
export function attempt(tool: "etcd" | "etcdctl" | "etcdutl", args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(join(binFolder, tool), args, { timeout: 300_000 }, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), output: stdout + stderr });
    });
  });
}

/** Runs `etcdutl snapshot`, and resolves with its output. Rejects if it fails. */
export async function snapshot(...args: string[]): Promise<string> {
  const { code, output } = await attempt("etcdutl", ["snapshot", ...args]);
  if (code !== 0) throw new Error(`etcdutl snapshot ${args.join(" ")} exited with ${code}: ${output}`);
  return output;
}

/** Runs an `etcdctl` command line until its output matches. */
export async function printed(endpoints: string, line: string, pattern: RegExp): Promise<void> {
  await eventually(`${line} prints ${pattern}`, async () => {
    const { stdout, stderr } = await runInProcess({ args: ["--endpoints", endpoints, ...line.split(" ")] });
    assert.match(Buffer.from(stdout).toString() + stderr, pattern);
    return true;
  });
}

/** Returns the flags that restore a member which `ServerProcess` or `ProcessCluster` then starts. */
export function memberFlags(name: string, peerUrls: Readonly<Record<string, string>>): string[] {
  const cluster = Object.entries(peerUrls).map(([one, url]) => `${one}=${url}`);
  return ["--name", name, "--initial-cluster", cluster.join(","), "--initial-advertise-peer-urls", peerUrls[name]!];
}
