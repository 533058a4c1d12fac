/** Runs the programs that the checks of `deploy/` need. */

import { once } from "node:events";
import { delimiter, join } from "node:path";
import { Program, runProgram } from "../../harness/index.ts";
import { workingTree } from "../../upgrade/index.ts";

/** The values of environment variables, by name. */
export type Environment = Readonly<Record<string, string>>;

/** The `deploy/` directory, which contains the files under test. */
export const deployDir = join(workingTree, "deploy");

/** A PATH on which `etcd`, `etcdctl` and `etcdutl` are those of the working tree, as in the image. */
export const imagePath = [join(workingTree, "bin"), process.env["PATH"]].join(delimiter);

/** Runs a program to its end, and resolves with its standard output. Rejects with all its output if it fails. */
export async function output(
  [program = "", ...args]: readonly string[],
  { env = {}, cwd }: { readonly env?: Environment; readonly cwd?: string } = {},
): Promise<string> {
  const options = { env: { ...process.env, ...env }, cwd, timeout: 600_000, detached: true };
  const { code, stdout, stderr } = await runProgram(program, args, options);
  if (code !== 0) throw new Error(`${program} ${args.join(" ")} failed:\n${stderr}\n${stdout}`);
  return stdout;
}

/**
 * A long-running program in its own process group. As in a container, everything in the group ends with the first
 * process.
 */
export class Service {
  isRunning = true;
  /** Resolves with the exit code, or with null if a signal killed the program. */
  readonly exited: Promise<number | null>;
  readonly pid: number;
  readonly #program: Program;

  constructor(
    [program = "", ...args]: readonly string[],
    options: { readonly env?: Environment; readonly uid?: number } = {},
  ) {
    const env = { PATH: imagePath, ...options.env };
    this.#program = new Program([program, ...args], { ...options, env, detached: true, outputLengthMax: 6_000 });
    this.pid = this.#program.pid;
    if (this.pid === 0) throw new Error(`cannot run ${program}: is it on PATH?`);

    this.exited = once(this.#program.child, "exit").then(([code]) => {
      this.isRunning = false;
      signal(-this.pid, "SIGKILL");
      return code;
    });
  }

  /** The last 6,000 characters of the program's output. */
  get log(): string {
    return this.#program.output;
  }

  /** Sends a signal to the group's first process, and resolves with its exit code. */
  stop(name: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    if (this.isRunning) signal(this.pid, name);
    return this.exited;
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has already exited.
  }
}
