/** Runs `etcdctl` and `etcdutl`: `await etcdctl.at(endpoint).output("get --prefix", "a key")`. */
import { bin, type Finished, runProgram } from "./program.ts";

type Result = Pick<Finished, "code" | "stdout" | "stderr">;

/**
 * A command with some of its flags. Its methods split their first argument at spaces, and pass the others on as they
 * are.
 */
export class CommandLine {
  readonly #execute: (args: string[]) => Promise<Result>;

  constructor(execute: (args: string[]) => Promise<Result>) {
    this.#execute = execute;
  }

  /** Returns this command with `--endpoints`. */
  at(target: string | { readonly endpoint: string }): CommandLine {
    return this.with("--endpoints", typeof target === "string" ? target : target.endpoint);
  }

  /** Returns this command with further flags. */
  with(...flags: string[]): CommandLine {
    return new CommandLine((args) => this.#execute([...flags, ...args]));
  }

  /** Resolves to the exit code and the output, also after a failure. */
  run(...words: string[]): Promise<Result> {
    return this.#execute(words.flatMap((word, index) => (index === 0 ? word.split(" ") : word)));
  }

  /** Resolves to the standard output, and rejects if the command fails. */
  async output(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...words);
    if (code !== 0) throw new Error(`"${words.join(" ")}" exited with ${code}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Resolves to the standard output followed by the standard error, also after a failure. */
  async text(...words: string[]): Promise<string> {
    const { stdout, stderr } = await this.run(...words);
    return stdout + stderr;
  }
}

/** The `etcdctl` of this build. */
export const etcdctl = new CommandLine((args) => runProgram(bin("etcdctl"), args));

/** Like `etcdctl`, but without the cost of a process for each command. Its code is loaded on first use. */
export const inProcessEtcdctl = new CommandLine(async (args) => {
  const { runInProcess } = await import("@etcd-ts/ctl/testing");
  const { code, stdout, stderr } = await runInProcess({ args });
  return { code, stdout: new TextDecoder().decode(stdout), stderr };
});

/** The `etcdutl` of this build. */
export const etcdutl = new CommandLine((args) => runProgram(bin("etcdutl"), args));

/** Go's `etcdctl` from the PATH, with API 3. */
export const goEtcdctl = new CommandLine((args) => runProgram("etcdctl", args));
