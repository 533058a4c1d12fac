/**
 * Runs trials in a long-lived child process, so that modules are loaded and optimized once. Time limits count CPU time:
 * a busy machine cannot make a test fail.
 */
import { type ChildProcess, fork } from "node:child_process";
import { processFigures } from "../../harness/index.ts";
import type { Trial, TrialResult } from "./trial.ts";

/** The way to start the child process. */
export interface WorkerCommand {
  /** The path of the compiled `trial-worker.ts` that the process runs. */
  readonly worker: string;
  readonly folder: string;
  readonly mutantCount: number;
  readonly nodeOptions: readonly string[];
}

const pollMs = 50;
/** Node never frees a module, and each trial evaluates one. The process is replaced when it has grown to this size. */
const rssBytesMax = 900 * 2 ** 20;
/** A trial that uses no CPU time for this long is waiting on a timer that keeps the process alive. */
const idleMsMax = 60_000;

/** A child process that runs one trial at a time, and is started again when it has ended. */
export class TrialProcess {
  readonly #command: WorkerCommand;
  #child: ChildProcess | undefined;

  constructor(command: WorkerCommand) {
    this.#command = command;
  }

  /** Runs a trial. It fails if the process exits, or uses more than `cpuMsMax` of CPU time. */
  async run(trial: Trial, cpuMsMax: number): Promise<TrialResult> {
    if (this.#child !== undefined && processFigures(this.#child.pid!).rssBytes > rssBytesMax) this.stop();
    this.#child ??= this.#start();

    const child = this.#child;
    const cpuMsNow = () => processFigures(child.pid!).cpuUs / 1000;
    const startMs = cpuMsNow();
    let cpuMs = 0;
    let idleMs = 0;
    let watchdog: NodeJS.Timeout | undefined;

    const result = await new Promise<TrialResult>((resolve) => {
      const abort = (failure: string) => {
        this.stop();
        resolve({ failure, cpuMs });
      };

      watchdog = setInterval(() => {
        const usedMs = Math.max(cpuMs, cpuMsNow() - startMs);
        idleMs = usedMs === cpuMs ? idleMs + pollMs : 0;
        cpuMs = usedMs;
        if (cpuMs > cpuMsMax) abort(`timeout after ${Math.round(cpuMsMax)} ms of CPU time`);
        else if (idleMs > idleMsMax) abort("the test is idle and does not end");
      }, pollMs);

      child.once("exit", (code, signal) => abort(`the process exited with ${signal ?? code}`));
      child.once("message", (message) => resolve(message as TrialResult));
      child.send(trial);
    });

    clearInterval(watchdog);
    child.removeAllListeners("exit").removeAllListeners("message");
    return result;
  }

  /** Kills the process. The next trial starts with no module loaded. */
  stop(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }

  #start(): ChildProcess {
    const { worker, folder, mutantCount, nodeOptions } = this.#command;
    const child = fork(worker, [folder, String(mutantCount)], {
      execArgv: ["--max-old-space-size=1500", "--max-semi-space-size=32", ...nodeOptions],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    // A failed send means that the process has exited, which fails the trial.
    return child.on("error", () => {});
  }
}
