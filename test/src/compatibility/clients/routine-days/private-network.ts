/** A network namespace with only a loopback interface, in which servers and clients can use their default ports. */
import assert from "node:assert/strict";
import { type Finished, Program, type ProgramOptions, runProgram } from "../../../harness/index.ts";

const timeoutMs = 60_000;

/** One namespace. Its programs inherit only `PATH`, so that no setting of this machine replaces a default. */
export class PrivateNetwork {
  readonly #enter: readonly string[];

  private constructor(pid: number) {
    this.#enter = ["nsenter", `--target=${pid}`, "--net"];
  }

  /** Creates a namespace, which lasts until the check ends. Needs root, at least in a user namespace. */
  static async open(): Promise<PrivateNetwork> {
    const holder = new Program(["unshare", "--net", "sh", "-c", "ip link set lo up && echo up && exec sleep infinity"]);
    await holder.until("the network is up", () => holder.stdout.includes("up") || undefined);
    return new PrivateNetwork(holder.pid);
  }

  /** Starts a program in a process group of its own. */
  start(command: readonly string[], options: ProgramOptions = {}): Program {
    return new Program([...this.#enter, ...command], { ...withPath(options), detached: true });
  }

  /** Runs a program until it exits. Never rejects. */
  run(command: readonly string[], options: ProgramOptions = {}): Promise<Finished> {
    const [program = "", ...args] = [...this.#enter, ...command];
    return runProgram(program, args, { ...withPath(options), timeout: timeoutMs });
  }

  /** Runs a program, and returns its standard output. Rejects if it fails. */
  async output(command: readonly string[], options: ProgramOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.run(command, options);
    assert(code === 0, `${command.join(" ")} exited with ${code}: ${stdout}${stderr}`);
    return stdout;
  }
}

/** Resolves once a member has logged that it serves. Rejects if it exits first, or after a minute. */
export async function serving(member: Program): Promise<void> {
  const line = "ready to serve client requests";
  await member.until(line, () => member.output.includes(line) || undefined);
}

function withPath(options: ProgramOptions): ProgramOptions {
  return { ...options, env: { PATH: process.env["PATH"], ...options.env } };
}
