/**
 * Runs the child processes of tests and benchmarks. Their output is collected, and those that still run are killed when
 * this process exits.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** The folder of the working tree's `etcd`, `etcdctl` and `etcdutl`. */
export const binFolder: string = fileURLToPath(new URL("../../../bin", import.meta.url));

/** Returns the path of one of the working tree's programs. */
export const bin = (name: string): string => join(binFolder, name);

/** Returns whether a program is on the PATH and runs. */
export function isInstalled(program: string, argument = "--version"): boolean {
  return spawnSync(program, [argument], { stdio: "ignore" }).status === 0;
}

/**
 * The options of `spawn`, plus options for the program's input and output. `killSignal` is also the default signal of
 * `Program.kill`.
 */
export interface ProgramOptions extends Omit<SpawnOptions, "stdio"> {
  /** Data to write to standard input, which is then closed unless `keepsInputOpen` is set. Default: no input. */
  readonly input?: string | Uint8Array;
  readonly keepsInputOpen?: boolean;
  /** Encoding of the collected output. Default: UTF-8. `latin1` preserves every byte. */
  readonly encoding?: "utf8" | "latin1";
  /** Maximum number of characters of output to keep; the oldest are dropped. Default: no limit. */
  readonly outputLengthMax?: number;
}

/** The exit code of a process, or the signal that killed it. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const running = new Set<Program>();
process.on("exit", endAll);

/** Kills every program that still runs, such as those that a failed test has left. */
export function endAll(): void {
  for (const program of running) program[Symbol.dispose]();
}

const observers = new AsyncLocalStorage<(program: Program) => void>();

/**
 * Runs `work` and returns its result. Each program that `work` starts, now or later, is passed to `observer`. If calls
 * are nested, only the innermost observer is notified.
 */
export function observePrograms<T>(observer: (program: Program) => void, work: () => T): T {
  return observers.run(observer, work);
}

/** A child process. If it cannot be started, it exits at once with the reason in `stderr`. */
export class Program {
  readonly child: ChildProcess;
  stdout = "";
  stderr = "";
  /** The text of stdout and stderr, interleaved in order of arrival. */
  output = "";
  /** Resolves when the process has exited and none of its descendants holds the output open. */
  readonly exited: Promise<Exit>;
  readonly #options: ProgramOptions;
  readonly #listeners = new Set<() => void>();

  constructor(command: readonly string[], options: ProgramOptions = {}) {
    // Windows does not read the first line of a launcher.
    const needsNode = process.platform === "win32" && /[/\\]bin[/\\]etcd\w*$/.test(command[0] ?? "");
    const [program = "", ...args] = needsNode ? [process.execPath, ...command] : command;
    const { input, keepsInputOpen, timeout, encoding = "utf8" } = options;
    this.#options = { killSignal: "SIGKILL", ...options };
    this.child = spawn(program, args, {
      ...this.#options,
      timeout: 0,
      stdio: [input === undefined ? "ignore" : "pipe"],
    });
    // Use a separate timer, because the `timeout` option of `spawn` would keep this process alive after a failed start.
    const timer = timeout ? setTimeout(() => void this.kill(), timeout) : undefined;
    running.add(this);
    for (const name of ["stdout", "stderr"] as const)
      this.child[name]?.setEncoding(encoding).on("data", (text: string) => this.#collect(name, text));
    this.child.on("error", (error) => this.#collect("stderr", String(error)));
    // Ignore write errors, because a program may exit without reading its input.
    this.child.stdin?.on("error", () => {})[keepsInputOpen ? "write" : "end"](input);
    this.exited = new Promise((resolve) => {
      this.child.once("close", (code, signal) => {
        clearTimeout(timer);
        running.delete(this);
        resolve({ code, signal });
        for (const listener of this.#listeners) listener();
      });
    });
    observers.getStore()?.(this);
  }

  /** The process ID, or 0 if the program could not be started. */
  get pid(): number {
    return this.child.pid ?? 0;
  }

  /** Whether the program is still running, that is, `exited` has not resolved yet. */
  get alive(): boolean {
    return running.has(this);
  }

  /** Sends a signal to the process, but not to its process group, and returns `exited`. */
  kill(signal = this.#options.killSignal): Promise<Exit> {
    this.child.kill(signal);
    return this.exited;
  }

  /**
   * Calls `find` on each new output, and resolves with its first defined result. Rejects if the process exits first, or
   * after 60 s.
   */
  until<T>(what: string, find: () => T | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      const check = (isLate = false): void => {
        const found = find();
        if (found === undefined && this.alive && !isLate) return;
        clearTimeout(timer);
        this.#listeners.delete(check);
        if (found !== undefined) resolve(found);
        else reject(new Error(`${isLate ? "timed out" : "exited"} before "${what}":\n${this.output.slice(-65_536)}`));
      };
      const timer = setTimeout(check, 60_000, true);
      this.#listeners.add(check);
      check();
    });
  }

  /** Kills the process, and its process group if it is `detached`. */
  [Symbol.dispose](): void {
    if (!this.alive || this.pid === 0) return;
    if (this.#options.detached !== true) return void this.kill();
    try {
      process.kill(-this.pid, this.#options.killSignal);
    } catch {
      // The last process of the group has just exited.
    }
  }

  #collect(stream: "stdout" | "stderr", text: string): void {
    const { outputLengthMax } = this.#options;
    for (const name of [stream, "output"] as const)
      this[name] = outputLengthMax === undefined ? this[name] + text : (this[name] + text).slice(-outputLengthMax);
    for (const listener of this.#listeners) listener();
  }
}

/** The output of a program that has exited. `code` is negative if it was killed or could not be started. */
export interface Finished {
  readonly code: number;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program until it exits, by default for at most 20 s and with API 3 selected for etcdctl. Never rejects. */
export async function runProgram(
  program: string,
  args: readonly string[],
  options: ProgramOptions = {},
): Promise<Finished> {
  const env = { ...process.env, ETCDCTL_API: "3" };
  const started = new Program([program, ...args], { timeout: 20_000, env, ...options });
  const { code, signal } = await started.exited;
  return { code: code ?? -1, signal, stdout: started.stdout, stderr: started.stderr };
}
