/**
 * A supervised thread that runs schedules one after the other. A member that loops without advancing simulated time
 * would block its thread forever, so a thread that stops signalling progress (`Pulse`) is terminated, and its schedule
 * fails. The next schedule gets a new thread.
 */

import { once } from "node:events";
import type { Profiler } from "node:inspector";
import { extname } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Worker } from "node:worker_threads";
import type { SourcePatch } from "../deliberate-bugs/source-patch.ts";
import type { SeedOptions, SeedResult } from "../models/models.ts";
import type { Plan } from "../models/schedule/step.ts";
import { Pulse } from "./pulse.ts";

/**
 * A schedule to run, given as a seed or a plan. `mutation` names a deliberate bug to inject, from `mutations` or
 * `endless`.
 */
export interface Job {
  /** The key of the model in `models`. If absent, the default model runs. */
  readonly model?: string | undefined;
  readonly plan: SeedOptions | Plan;
  readonly mutation?: string;
  /** Whether to capture stack traces and the log, for debugging. */
  readonly detailed?: boolean;
}

/** The result of a schedule, as its thread reports it. */
export interface Report extends SeedResult {
  /** Whether one of the schedule's events never ended, so that a rerun would hang just as long. */
  readonly isStuck: boolean;
  /** The log of a `detailed` job. */
  readonly log: readonly string[];
}

/** Data that a worker gets when it starts. */
export interface WorkerInput {
  readonly memory: SharedArrayBuffer;
  readonly patch: SourcePatch | undefined;
  readonly measuresCoverage: boolean;
}

/** The settings of a thread, which apply to all its schedules. */
export interface ThreadOptions {
  /** The number of seconds without an event before the thread counts as hung. */
  readonly patienceSeconds?: number;
  /** A deliberate bug in the code that the thread loads. */
  readonly patch?: SourcePatch | undefined;
  /** Whether the thread records which code its schedules reach: see `SimulationThread.coverage`. */
  readonly measuresCoverage?: boolean;
}

/**
 * Default number of seconds without an event before a thread counts as hung. It is long enough for an overloaded
 * machine.
 */
const usualPatienceSeconds = 60;
const lookMs = 1000;

/** A worker thread that runs schedules, and is terminated if it hangs. The first call of `run` starts it. */
export class SimulationThread {
  readonly #options: ThreadOptions;
  readonly #patienceSeconds: number;
  #worker: Worker | undefined;
  #pulse = new Pulse();

  constructor(options: ThreadOptions = {}) {
    this.#options = options;
    this.#patienceSeconds = options.patienceSeconds ?? usualPatienceSeconds;
  }

  /** Runs a schedule and resolves with its report. Calls must not overlap. Rejects if the worker throws or exits. */
  run(job: Job): Promise<Report> {
    this.#worker ??= this.#start();
    const worker = this.#worker;
    return new Promise<Report>((resolve, reject) => {
      const onMessage = (report: Report) => finish(() => resolve(report));
      const onEnd = (cause: unknown) =>
        finish(() => {
          this.#worker = undefined;
          reject(cause instanceof Error ? cause : new Error("the thread of a simulation was ended"));
        });
      const looks = this.#watch(() =>
        finish(() => {
          const report = this.#stuck();
          void this.stop().then(() => resolve(report), reject);
        }),
      );
      const finish = (settle: () => void) => {
        clearInterval(looks);
        worker.off("message", onMessage).off("error", onEnd).off("exit", onEnd);
        settle();
      };
      worker.on("message", onMessage).on("error", onEnd).on("exit", onEnd);
      worker.postMessage(job);
    });
  }

  /**
   * Returns V8's block coverage of the schedules so far. Call it once, with `measuresCoverage`, and not during a
   * schedule.
   */
  async coverage(): Promise<Profiler.ScriptCoverage[]> {
    if (this.#worker === undefined) return [];

    this.#worker.postMessage("coverage");
    const [scripts] = (await once(this.#worker, "message")) as [Profiler.ScriptCoverage[]];
    return scripts;
  }

  /** Terminates the thread, even if it is busy. */
  async stop(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }

  #start(): Worker {
    // Node 20 aborts in `NodePlatform::ForIsolate` if V8's background compiler allocates for a worker that is ending.
    if (process.versions.node.startsWith("20.")) setFlagsFromString("--no-concurrent-recompilation");
    this.#pulse = new Pulse();
    const { patch, measuresCoverage = false } = this.#options;
    const workerData: WorkerInput = { memory: this.#pulse.memory, patch, measuresCoverage };
    return new Worker(new URL(`./simulation-worker${extname(import.meta.url)}`, import.meta.url), {
      workerData,
      // A large young generation makes garbage collections rarer. They then copy less, because most of a schedule's
      // memory is garbage when it ends.
      resourceLimits: { maxYoungGenerationSizeMb: 192 },
    });
  }

  /**
   * Calls `onSilence` if the worker stops signalling progress. Counts polls instead of seconds, so that a paused
   * process is not mistaken for a hung thread.
   */
  #watch(onSilence: () => void): NodeJS.Timeout {
    let seen = this.#pulse.beats;
    let silent = 0;
    return setInterval(() => {
      const { beats } = this.#pulse;
      silent = beats === seen ? silent + 1 : 0;
      seen = beats;
      if (silent >= this.#patienceSeconds) onSilence();
    }, lookMs);
  }

  #stuck(): Report {
    const { nowMs } = this.#pulse;
    const complaint =
      `at ${nowMs.toFixed(1)} ms: ` + `what happens then had no end within ${this.#patienceSeconds} s of real time`;
    return { complaints: [complaint], isStuck: true, log: [] };
  }
}
