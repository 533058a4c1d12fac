/**
 * Kills a server repeatedly, and checks that no acknowledged write is lost. Each cycle loads it with writers, leases,
 * watchers and compactions, kills it at a random moment (under load, during startup, around a compaction; occasionally
 * gracefully), restarts it on the same directory, and checks everything. It works on any etcd-compatible binary
 * (`--exec`), so the harness itself can be validated against the real etcd.
 */

import assert from "node:assert/strict";
import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  bin,
  type Check,
  createArtifactsFolder,
  defineSuite,
  EtcdClient,
  eventually,
  expectNoComplaints,
  freePorts,
  SeededRandom,
  ServerProcess,
} from "../../harness/index.ts";
import { examine, type Memory } from "./checks.ts";
import { HistoryAnchor } from "./history-anchor.ts";
import { LeaseClient } from "./lease-client.ts";
import { Watcher } from "./watcher.ts";
import { Writer } from "./writer.ts";

interface Plan {
  readonly binary: string;
  readonly cycles: number;
  readonly seed: number;
  readonly loadMs: number;
  readonly dataDir: string;
}

const writerCount = 8;
const connectionCount = 3;

/** Repeatedly starts and kills a server on one data directory. */
class CrashRun {
  readonly #plan: Plan;
  readonly #random: SeededRandom;
  readonly #memory: Memory;
  readonly #counts = { kills: 0, startKills: 0, polite: 0, writes: 0, startMs: 0 };
  #ports: readonly [number, number] = [0, 0];

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#random = new SeededRandom(plan.seed);
    const fork = (): SeededRandom => new SeededRandom(this.#random.below(2 ** 31));
    this.#memory = {
      writers: Array.from({ length: writerCount }, (_, index) => new Writer(`w${index}`, fork())),
      watchers: [new Watcher("watcher 0"), new Watcher("watcher 1")],
      leases: new LeaseClient(fork()),
      anchor: new HistoryAnchor(),
    };
  }

  /**
   * Runs all cycles and returns a summary. Throws at the first cycle that fails, and keeps a copy of the data
   * directory.
   */
  async run(print: (line: string) => void): Promise<string> {
    const { cycles, dataDir } = this.#plan;
    const [client = 0, peer = 0] = await freePorts(2);
    this.#ports = [client, peer];

    for (let cycle = 1; cycle <= cycles; cycle++) {
      try {
        await this.#cycle(cycle === cycles);
      } catch (cause) {
        const copy = createArtifactsFolder("data");
        if (existsSync(dataDir)) cpSync(dataDir, copy, { recursive: true });
        throw new Error(`cycle ${cycle} failed; the data directory is kept in ${copy}`, { cause });
      }
      if (cycle % 20 === 0) print(`${cycle} cycles: ${this.#progress()}`);
    }
    return this.#progress();
  }

  async #cycle(isLast: boolean): Promise<void> {
    const server = await this.#startServer();
    const clients = Array.from({ length: connectionCount }, () => new EtcdClient(server.endpoint));
    const [first] = clients as [EtcdClient];
    for (const watcher of this.#memory.watchers) watcher.resume(first);
    try {
      expectNoComplaints(await examine(first, this.#memory));
      if (isLast) expectNoComplaints(await this.#memory.leases.checkExpiry(first, 15_000));
      else await this.#load(server, clients);
    } finally {
      for (const watcher of this.#memory.watchers) watcher.drop();
      for (const client of clients) client.close();
      await server.kill();
    }
  }

  /** Starts the server. One time in eight, kills it during its startup and starts it again. */
  async #startServer(): Promise<ServerProcess> {
    for (;;) {
      const { binary, dataDir } = this.#plan;
      const begun = performance.now();
      const server = await ServerProcess.spawn({ binary, ports: this.#ports, dataDir, flags: ["--log-level", "info"] });
      if (this.#random.below(8) === 0) {
        await sleep(this.#random.below(400));
        await server.kill();
        this.#counts.startKills++;
        continue;
      }
      await server.waitUntilHealthy(30_000);
      this.#counts.startMs = Math.max(this.#counts.startMs, performance.now() - begun);
      return server;
    }
  }

  async #load(server: ServerProcess, clients: readonly EtcdClient[]): Promise<void> {
    let killed = false;
    const stopped = (): boolean => killed;
    const clientOf = (index: number): EtcdClient => clients[index % clients.length] as EtcdClient;
    const { writers, leases } = this.#memory;
    const work = Promise.all([
      ...writers.map((writer, index) => writer.run(clientOf(index), stopped)),
      leases.run(clientOf(0), stopped),
    ]);
    // `work` is awaited below. Until then, its rejection must not count as unhandled.
    work.catch(() => {});

    // Wait for the run's first acknowledged write. Otherwise, on a slow machine, every kill could come before any
    // write, and the run would test nothing.
    const hasWritten = async () => writers.some(({ acknowledged }) => acknowledged.length > 0) || undefined;
    if (this.#counts.writes === 0) await Promise.race([eventually("a write is acknowledged", hasWritten), work]);

    await Promise.race([sleep(this.#random.below(this.#plan.loadMs)), work]);
    await this.#maybeCompact(clientOf(1));
    killed = true;
    const isPolite = this.#random.below(20) === 0;
    this.#counts[isPolite ? "polite" : "kills"]++;
    await server.kill(isPolite ? "SIGTERM" : "SIGKILL");
    await work;
    this.#counts.writes += writers.reduce((sum, writer) => sum + writer.acknowledged.length, 0);
  }

  /**
   * Sometimes records a hash, and sometimes compacts. May return before the compaction finishes, so that the kill
   * interrupts it.
   */
  async #maybeCompact(client: EtcdClient): Promise<void> {
    const { watchers, anchor } = this.#memory;
    const seen = Math.min(...watchers.map((watcher) => watcher.revision));
    if (this.#random.below(3) === 0) await anchor.drop(client, seen);
    if (this.#random.below(3) !== 0 || seen < 10) return;
    const revision = seen - this.#random.below(5);
    const compaction = anchor.compact(client, { revision, physical: this.#random.below(2) === 0 });
    const timeouts = this.#random.pick([0, 2, 5, 100]);
    await Promise.race([sleep(timeouts), compaction.catch(() => {})]);
    compaction.catch(() => {});
  }

  #progress(): string {
    const { kills, startKills, polite, writes, startMs } = this.#counts;
    const { anchor, leases, watchers } = this.#memory;
    return [
      `${kills} kills under load, ${startKills} while starting, ${polite} polite ends`,
      `${writes} acknowledged writes, ${watchers[0]?.eventCount} events, revision ${watchers[0]?.revision}`,
      `${leases.grantedCount} leases, ${anchor.compactions} compactions, ${anchor.hashesCompared} hashes compared`,
      `slowest start ${Math.round(startMs)} ms`,
    ].join("; ");
  }
}

/** Divides `--cycles` among `--runs` servers, which run at the same time. Returns the exit code. */
export const main = defineSuite({
  name: "crash",
  options: { cycles: 200, seed: Date.now() % 1_000_000_000, exec: bin("etcd"), "load-ms": 400, runs: 2 },
  concurrency: Number.POSITIVE_INFINITY,
  checks: ({ options }) => {
    const { exec: binary, "load-ms": loadMs, runs } = options;
    assert.ok(
      options.cycles >= 2 * runs,
      "--cycles must be at least twice --runs, because a run's last cycle only reads",
    );

    return Array.from({ length: runs }, (_, index): Check => {
      const seed = options.seed + index;
      const cycles = Math.floor((options.cycles + index) / runs);
      return {
        name: `seed ${seed}`,
        timeoutMs: cycles * (loadMs + 60_000),
        run: ({ dir, print }) => new CrashRun({ binary, cycles, seed, loadMs, dataDir: join(dir, "data") }).run(print),
      };
    });
  },
});
