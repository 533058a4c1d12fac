/** Runs this project's command line tools. */
import assert from "node:assert/strict";
import { runInProcess } from "@etcd-ts/ctl/testing";
import { bin, eventually, runProgram } from "../../harness/index.ts";

/** The exit code of a command, and its stdout followed by its stderr. */
export interface Ran {
  readonly code: number;
  readonly output: string;
}

/** Runs a tool until it exits, and returns its exit code and output. A non-zero exit code does not throw. */
export async function attempt(tool: "etcd" | "etcdctl" | "etcdutl", args: readonly string[]): Promise<Ran> {
  const { code, stdout, stderr } = await runProgram(bin(tool), args, { timeout: 300_000 });
  return { code, output: stdout + stderr };
}

/** Runs `etcdutl snapshot`, and resolves with its output. Rejects if it fails. */
export async function snapshot(...args: string[]): Promise<string> {
  const { code, output } = await attempt("etcdutl", ["snapshot", ...args]);
  if (code !== 0) throw new Error(`etcdutl snapshot ${args.join(" ")} exited with ${code}: ${output}`);
  return output;
}

/** Repeats an `etcdctl` command line until its output matches `pattern`. */
export async function printed(endpoints: string, line: string, pattern: RegExp): Promise<void> {
  await eventually(`${line} prints ${pattern}`, async () => {
    const { stdout, stderr } = await runInProcess({ args: ["--endpoints", endpoints, ...line.split(" ")] });
    assert.match(Buffer.from(stdout).toString() + stderr, pattern);
    return true;
  });
}

/** Returns the name and cluster flags for restoring a member that `ServerProcess` or `ProcessCluster` will start. */
export function memberFlags(name: string, peerUrls: Readonly<Record<string, string>>): string[] {
  const cluster = Object.entries(peerUrls).map(([one, url]) => `${one}=${url}`);
  return ["--name", name, "--initial-cluster", cluster.join(","), "--initial-advertise-peer-urls", peerUrls[name]!];
}
