/**
 * Runs etcdctl with API 2 against a server, and reduces its output to what must be equal between two servers. IDs,
 * addresses, times and Raft's counters are masked; everything else is compared, including the exit code.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { printedId, type ServerProcess } from "../../harness/index.ts";
import type { Shown } from "./etcdctl.ts";
import { etcdctlV2Steps, type V2Step } from "./etcdctl-v2-steps.ts";

const stepTimeoutMs = 20_000;
const pollMs = 20;

const masks: readonly (readonly [RegExp, string])[] = [
  [/127\.0\.0\.1:\d{4,}/g, "<endpoint>"],
  [new RegExp(`\\b${printedId}\\b`, "g"), "<id>"],
  [/(Raft-Index|Raft-Term): \d+/g, "$1: <n>"],
  [/"expiration":"[^"]*"/g, '"expiration":"<time>"'],
  [/^stty: .*\n/gm, ""],
  [/(TTL: |"ttl":)(\d+)/g, "$1<seconds>"],
];

/** An etcdctl binary and the server that it connects to. */
interface Talk {
  readonly server: ServerProcess;
  readonly program: string;
}

/** Runs all v2 steps in order with the etcdctl binary `program`, and returns the output of each. */
export async function showAllV2(server: ServerProcess, program = "etcdctl"): Promise<Shown[]> {
  const talk = { server, program };
  const memberId = /^[0-9a-f]+/.exec((await finish(etcdctl(talk, ["member", "list"]))).output)?.[0] ?? "";
  const shown: Shown[] = [];
  for (const step of etcdctlV2Steps) {
    const words = wordsOf(step.args);
    const args = words.map((word) => (word === "$member" ? memberId : word));
    const output = mask(await show(talk, { step, args }));
    const isUnordered = /^((-u \S+ )?ls|member)\b/.test(words.join(" ")) && !words.includes("--sort");
    shown.push({ command: words.join(" "), output: isUnordered ? inLineOrder(output) : output });
  }
  return shown;
}

async function show(talk: Talk, { step, args }: { step: V2Step; args: readonly string[] }): Promise<string> {
  const { server } = talk;
  const before = step.during === undefined ? 0 : await watchersAt(server);
  const child = etcdctl(talk, args);
  child.stdin?.on("error", () => {});
  child.stdin?.end(step.stdin ?? "");
  const ended = finish(child, step.untilLines);
  for (const [i, command] of (step.during ?? []).entries()) {
    // A continuous watch sends a new request after every event, and must be waiting before the next change.
    const mustWait = i === 0 || step.untilLines !== undefined;
    while (mustWait && !hasEnded(child) && (await watchersAt(server)) <= before) await sleep(pollMs);
    await finish(etcdctl(talk, wordsOf(command)));
  }
  const { output, ending } = await ended;
  return `${output}${ending}`;
}

function etcdctl({ server, program }: Talk, args: readonly string[]): ChildProcess {
  const all = ["--endpoints", `http://${server.endpoint}`, ...args];
  return spawn(program, all, { env: { ...process.env, ETCDCTL_API: "2" }, detached: true });
}

/** Waits for the process to exit. With `untilLines`, stops it once it has printed that many lines. */
function finish(child: ChildProcess, untilLines?: number): Promise<{ output: string; ending: string }> {
  let stdout = "";
  let stderr = "";
  let isInterrupted = false;
  const timer = setTimeout(() => process.kill(-(child.pid ?? 0), "SIGKILL"), stepTimeoutMs);
  child.stdout?.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
    if (untilLines === undefined || isInterrupted || stdout.split("\n").length <= untilLines) return;
    isInterrupted = true;
    process.kill(-(child.pid ?? 0), "SIGKILL");
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  return new Promise((resolve) => {
    child.on("close", (code, signal) => {
      clearTimeout(timer);
      resolve({ output: `${stdout}${stderr}`, ending: isInterrupted ? "" : `exit ${signal ?? code}` });
    });
  });
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

function wordsOf(args: string | readonly string[]): readonly string[] {
  return typeof args === "string" ? args.split(" ") : args;
}

async function watchersAt({ endpoint }: ServerProcess): Promise<number> {
  const response = await fetch(`http://${endpoint}/v2/stats/store`);
  return ((await response.json()) as { watchers: number }).watchers;
}

/**
 * Sorts the output's lines and the members in `ETCD_INITIAL_CLUSTER`, because Go etcd lists them in random map order.
 */
function inLineOrder(output: string): string {
  const lines = output.replace(/(?<=ETCD_INITIAL_CLUSTER=").*(?=")/, (list) => list.split(",").sort().join(","));
  return lines.split("\n").sort().join("\n");
}

/** Masks the values that differ between any two servers. */
function mask(output: string): string {
  return masks.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), output);
}
