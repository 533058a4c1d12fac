/** Runs the programs that the checks of `deploy/` need. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { workingTree } from "../upgrade/index.ts";

/** The values of environment variables, by name. */
export type Environment = Readonly<Record<string, string>>;

/** The directory of the files under test. */
export const deployDir = join(workingTree, "deploy");

/** A PATH on which `etcd`, `etcdctl` and `etcdutl` are those of the working tree, as in the image. */
export const imagePath = [join(workingTree, "bin"), process.env["PATH"]].join(delimiter);

/** Runs a program to its end, and resolves with its standard output. Rejects with all its output if it fails. */
export async function output(
  [program = "", ...args]: readonly string[],
  { env = {}, cwd }: { readonly env?: Environment; readonly cwd?: string } = {},
): Promise<string> {
  const options = { env: { ...process.env, ...env }, cwd, timeout: 600_000 };
  const done = await promisify(execFile)(program, args, options).catch((error) => {
    throw new Error(`${error.message}\n${error.stdout ?? ""}`);
  });
  return done.stdout;
}

const groups = new Set<number>();
process.once("exit", () => {
  for (const group of groups) signal(-group, "SIGKILL");
});
// Without a handler, a signal would end this process and leave the groups running.
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => process.exit(1));

/** A long-running program in its own process group. As in a container, everything in the group ends with the first process. */
export class Service {
  /** The end of what the program has printed. */
  log = "";
  isRunning = true;
  /** Resolves with the exit code, or null after a signal. */
  readonly exited: Promise<number | null>;
  readonly pid: number;

  constructor(
    [program = "", ...args]: readonly string[],
    options: { readonly env?: Environment; readonly uid?: number } = {},
  ) {
    const env = { PATH: imagePath, ...options.env };
    const child = spawn(program, args, { ...options, env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
    if (child.pid === undefined) throw new Error(`cannot run ${program}: is it on PATH?`);
    this.pid = child.pid;
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk) => {
        this.log = (this.log + chunk).slice(-6_000);
      });
    groups.add(this.pid);
    this.exited = once(child, "exit").then(([code]) => {
      this.isRunning = false;
      groups.delete(this.pid);
      signal(-this.pid, "SIGKILL");
      return code;
    });
  }

  /** Sends a signal to the first process, and resolves with its exit code. */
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
