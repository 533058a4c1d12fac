/**
 * Runs one operation on a cluster, and prints its duration, and the peak memory, put latency and leader changes while
 * it ran.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { PutRequest } from "@etcd-ts/proto";
import { processFigures } from "@etcd-ts/test";
import { LatencyHistogram } from "../../generator/latency-histogram.ts";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { call, type LargeStore, statusOf } from "./large-store.ts";

const putIntervalMs = 10;
const sampleIntervalMs = 100;
const probe = PutRequest.encode(PutRequest.create({ key: Buffer.from("probe"), value: new Uint8Array(256) }));
const columns = [14, 9, 9, 9, 9, 9, 8];

/** One operation. `run` may resolve with further figures to print. */
export interface Operation {
  readonly name: string;
  /**
   * Whether to send puts during the operation and measure their latency. It is false for operations that take the
   * cluster down.
   */
  readonly hasPuts: boolean;
  run(watch: (pid: number) => void): Promise<string | undefined>;
}

/** Prints the heading of the table. */
export function printHeading(): void {
  printRow(["operation", "seconds", "CPU s", "anon MB", "put p99", "put max", "leaders"], "");
}

/**
 * Runs the operation and prints its row. CPU time is summed over the processes, and memory is the highest peak of any
 * process.
 */
export async function observe(store: LargeStore, { name, hasPuts, run }: Operation): Promise<void> {
  const usage = new Usage(store);
  const puts = hasPuts ? await Puts.begin(store) : undefined;
  const sampling = setInterval(() => usage.sample(), sampleIntervalMs);
  const startedMs = performance.now();
  try {
    const note = await run((pid) => usage.tools.push(pid));
    const seconds = (performance.now() - startedMs) / 1000;
    usage.sample();
    const figures = [seconds.toFixed(2), usage.cpuSeconds.toFixed(1), (usage.peakBytes / 1e6).toFixed(0)];
    printRow([name, ...figures, ...((await puts?.end()) ?? ["", "", ""])], note ?? "");
  } finally {
    clearInterval(sampling);
    puts?.close();
  }
}

function printRow(cells: readonly string[], note: string): void {
  const padded = cells.map((cell, at) => (at === 0 ? cell.padEnd(columns[at]!) : cell.padStart(columns[at]!)));
  console.log(`${padded.join("")}  ${note}`.trimEnd());
}

class Usage {
  readonly tools: number[] = [];
  peakBytes = 0;
  readonly #store: LargeStore;
  readonly #cpuUsBefore: ReadonlyMap<number, number>;
  readonly #cpuUs = new Map<number, number>();

  constructor(store: LargeStore) {
    this.#store = store;
    this.#cpuUsBefore = new Map(store.cluster.processes.map(({ pid }) => [pid, processFigures(pid).cpuUs]));
  }

  get cpuSeconds(): number {
    return [...this.#cpuUs].reduce((sum, [pid, us]) => sum + us - (this.#cpuUsBefore.get(pid) ?? 0), 0) / 1e6;
  }

  sample(): void {
    for (const pid of [...this.#store.cluster.processes.map((member) => member.pid), ...this.tools]) {
      const { cpuUs, ownBytes } = processFigures(pid);
      if (cpuUs > 0) this.#cpuUs.set(pid, cpuUs);
      this.peakBytes = Math.max(this.peakBytes, ownBytes);
    }
  }
}

/**
 * Sends a put every `putIntervalMs` without waiting for earlier puts, so that a stall counts for every put that it
 * delays.
 */
class Puts {
  readonly #store: LargeStore;
  readonly #client: LoadClient;
  readonly #term: number;
  readonly #latencies = new LatencyHistogram();
  readonly #timer = setInterval(() => void this.#put(), putIntervalMs);
  #pending = 0;
  #failed = 0;

  static async begin(store: LargeStore): Promise<Puts> {
    return new Puts(
      store,
      await connectWire(store.cluster.processes[0]!.endpoint),
      (await statusOf(store.client)).raftTerm,
    );
  }

  private constructor(store: LargeStore, client: LoadClient, term: number) {
    this.#store = store;
    this.#client = client;
    this.#term = term;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#client.close();
  }

  /**
   * Stops sending puts. Returns three table cells: their p99 latency, their maximum latency, and the number of new Raft
   * terms.
   */
  async end(): Promise<string[]> {
    clearInterval(this.#timer);
    while (this.#pending > 0) await sleep(putIntervalMs);
    if (this.#failed > 0) console.log(`${this.#failed} puts failed during the next operation`);
    const terms = (await statusOf(this.#store.client)).raftTerm - this.#term;
    return [...[0.99, 1].map((share) => `${this.#latencies.percentileMs(share).toFixed(0)} ms`), `+${terms}`];
  }

  async #put(): Promise<void> {
    const startedMs = performance.now();
    this.#pending++;
    await call(this.#client, "KV/Put", probe).catch(() => this.#failed++);
    this.#pending--;
    this.#latencies.record(performance.now() - startedMs);
  }
}
