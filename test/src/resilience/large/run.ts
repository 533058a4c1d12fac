/**
 * Loads a server with large values and reads all of them in one response while small calls run. Reports the latency of
 * those calls and the server's memory growth, also with several readers, a slow reader, and RangeStream. It checks only
 * what must hold on any machine: complete responses and bounded memory. `--strict` also checks the latency.
 */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { PutRequest } from "@etcd-ts/proto";
import {
  bin,
  defineSuite,
  expectNoComplaints,
  processFigures,
  procFileSystem,
  ServerProcess,
} from "../../harness/index.ts";
import type { ReadFigures } from "./counting-reader.ts";
import { bytes, call, open, type StallFigures, StallMeter } from "./stall-meter.ts";

const mebibyte = 1024 * 1024;
/** Maximum time for which a large range may stall other requests, on an otherwise idle machine. */
const stallMsMax = 20;
const loaders = 16;
const readerFile = fileURLToPath(new URL("./counting-reader.js", import.meta.url));

interface Plan {
  readonly count: number;
  readonly valueBytes: number;
  readonly growthMib: number;
  readonly stallMs: number | undefined;
}

interface Phase {
  readonly name: string;
  readonly readers: number;
  readonly pauseMs: number;
  readonly method: string;
}

const phases: readonly Phase[] = [
  { name: "nothing read", readers: 0, pauseMs: 0, method: "Range" },
  { name: "one Range of everything", readers: 1, pauseMs: 0, method: "Range" },
  { name: "four at once", readers: 4, pauseMs: 0, method: "Range" },
  { name: "one, reading slowly", readers: 1, pauseMs: 20, method: "Range" },
  { name: "one RangeStream", readers: 1, pauseMs: 0, method: "RangeStream" },
  { name: "one RangeStream, reading slowly", readers: 1, pauseMs: 20, method: "RangeStream" },
];

async function load(server: ServerProcess, plan: Plan): Promise<void> {
  const client = open(server.endpoint);
  let next = 0;
  const put = async (): Promise<void> => {
    while (next < plan.count) {
      const index = next++;
      const value = new Uint8Array(plan.valueBytes).fill(index & 255);
      const key = bytes(`large/${String(index).padStart(9, "0")}`);
      await call(client, "/etcdserverpb.KV/Put", PutRequest.encode(PutRequest.create({ key, value })));
    }
  };
  await Promise.all(Array.from({ length: loaders }, put));
  client.close();
  // Wait until the backend has committed.
  await sleep(1000);
}

function read(server: ServerProcess, { pauseMs, method }: Phase): Promise<ReadFigures> {
  return new Promise((resolve, reject) => {
    const child = fork(readerFile, [server.endpoint, String(pauseMs), method]);
    child.once("message", (figures) => resolve(figures as ReadFigures));
    child.once("exit", (code) => reject(new Error(`the reader ended with ${code}`)));
  });
}

async function measure(server: ServerProcess, { phase, plan }: { phase: Phase; plan: Plan }): Promise<string[]> {
  const before = processFigures(server.pid);
  let ownMax = before.ownBytes;
  const sampler = setInterval(() => {
    ownMax = Math.max(ownMax, processFigures(server.pid).ownBytes);
  }, 20);
  const meter = new StallMeter();
  meter.start(server.endpoint);
  const reads = await Promise.all(Array.from({ length: phase.readers }, () => read(server, phase)));
  if (phase.readers === 0) await sleep(2000);
  const stalls = await meter.stop();
  clearInterval(sampler);
  const cpuMs = (processFigures(server.pid).cpuUs - before.cpuUs) / 1000;
  const growthMib = (ownMax - before.ownBytes) / mebibyte;
  report(phase, { reads, stalls, cpuMs, ownMib: before.ownBytes / mebibyte, growthMib });
  return complaintsOf({ reads, stalls, growthMib }, plan);
}

interface Outcome {
  readonly reads: readonly ReadFigures[];
  readonly stalls: StallFigures;
  readonly growthMib: number;
}

function complaintsOf({ reads, stalls, growthMib }: Outcome, plan: Plan): string[] {
  const complaints: string[] = [];
  for (const { bytes: got, announcedBytes, kvs, isInOrder, status } of reads) {
    // Besides the loaded keys, the response may contain the one key that `StallMeter` puts.
    const isWhole =
      got === announcedBytes && status === "0" && isInOrder && (kvs === plan.count || kvs === plan.count + 1);
    if (!isWhole)
      complaints.push(`${got} of ${announcedBytes} bytes, ${kvs} keys, in order: ${isInOrder}, status ${status}`);
  }
  if (growthMib > plan.growthMib) complaints.push(`memory grew by ${Math.round(growthMib)} MiB`);
  const maxMs = Math.max(stalls.puts.maxMs, stalls.heartbeats.maxMs);
  if (plan.stallMs !== undefined && maxMs > plan.stallMs) complaints.push(`a call waited ${maxMs.toFixed(1)} ms`);
  return complaints;
}

function report(
  phase: Phase,
  { reads, stalls, cpuMs, ownMib, growthMib }: Outcome & { cpuMs: number; ownMib: number },
): void {
  const { puts, heartbeats, ownMaxMs } = stalls;
  const total = reads.reduce((sum, one) => sum + one.bytes, 0) / mebibyte;
  const seconds = Math.max(0, ...reads.map((one) => one.seconds));
  const rate =
    seconds > 0 ? `${Math.round(total)} MiB in ${seconds.toFixed(1)} s, ${Math.round(cpuMs)} ms of CPU; ` : "";
  const shown = ({ count, medianMs, p99Ms, maxMs }: typeof puts): string =>
    `${count}: median ${medianMs.toFixed(1)}, p99 ${p99Ms.toFixed(1)}, longest ${maxMs.toFixed(1)} ms`;
  console.log(`${phase.name}: ${rate}memory ${Math.round(ownMib)} + ${Math.round(growthMib)} MiB`);
  console.log(`  puts ${shown(puts)}; heartbeats ${shown(heartbeats)}; own delay ${ownMaxMs.toFixed(1)} ms`);
}

async function loopDelay(server: ServerProcess): Promise<string> {
  const text = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  const lines = text.split("\n").filter((line) => /^nodejs_eventloop_lag_(mean|p50|p90|p99|max)_seconds/.test(line));
  return lines.map((line) => line.replace("nodejs_eventloop_lag_", "")).join(", ");
}

/**
 * Runs the suite, and returns the exit code. On a quiet machine, `--mib 1024 --strict` checks the figures of
 * bench/README.md.
 */
export const main = defineSuite({
  name: "large",
  options: { mib: 200, "value-kib": 64, exec: bin("etcd"), "growth-mib": 256, "stall-ms": stallMsMax, strict: false },
  checks: ({ options, fixture }) => {
    const valueBytes = options["value-kib"] * 1024;
    const plan: Plan = {
      count: Math.floor((options.mib * mebibyte) / valueBytes),
      valueBytes,
      growthMib: options["growth-mib"],
      stallMs: options.strict ? options["stall-ms"] : undefined,
    };
    assert.ok(valueBytes > 0 && plan.count > 0, "--value-kib must be at least 1, and fit into --mib");

    const loadedServer = fixture(async ({ defer }) => {
      const flags = ["--quota-backend-bytes", String(8 * 1024 * mebibyte)];
      const server = await ServerProcess.start({ binary: options.exec, flags });
      defer(async () => console.log(`event loop of the server since it started: ${await loopDelay(server)}`));

      console.log(`large: ${options.exec}, ${plan.count} values of ${valueBytes} bytes`);
      await load(server, plan);
      return server;
    });
    return phases.map((phase) => ({
      name: phase.name,
      needs: [procFileSystem],
      isExclusive: true,
      timeoutMs: 30 * 60_000,
      run: async () => expectNoComplaints(await measure(await loadedServer(), { phase, plan })),
    }));
  },
});
