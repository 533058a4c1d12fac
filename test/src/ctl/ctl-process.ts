/** Our `etcdctl` as a child process, for commands that run until they are stopped. */
import { type ChildProcess, spawn } from "node:child_process";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../harness/index.ts";

const binary = fileURLToPath(new URL("../../../bin/etcdctl", import.meta.url));
/** Commands that are not disposed of yet, because their test has timed out for example. */
const running = new Set<CtlProcess>();
after(() => {
  for (const one of running) one[Symbol.dispose]();
});

/** A running command and its output so far. Disposing of it kills it and the job it has started. */
export class CtlProcess {
  readonly #child: ChildProcess;
  stdout = "";
  stderr = "";
  /** Resolves to the exit code once no process holds the output open any more, the job's descendants included. */
  readonly closed: Promise<number | null>;

  constructor(args: readonly string[]) {
    this.#child = spawn(process.execPath, [binary, ...args], { stdio: ["ignore", "pipe", "pipe"], detached: true });
    this.#child.stdout?.on("data", (chunk: Buffer) => {
      this.stdout += chunk.toString();
    });
    this.#child.stderr?.on("data", (chunk: Buffer) => {
      this.stderr += chunk.toString();
    });
    running.add(this);
    this.closed = new Promise((resolve) => this.#child.once("close", resolve));
  }

  /** Whether the command has not exited yet. */
  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Waits until the output matches a pattern, and returns the match. */
  printed(pattern: RegExp): Promise<string> {
    return eventually(`etcdctl prints ${pattern}`, async () => {
      const match = pattern.exec(this.stdout)?.[0];
      if (match === undefined) throw new Error(`stdout: ${this.stdout.slice(-500)}, stderr: ${this.stderr}`);
      return match;
    });
  }

  /** Sends a signal to the command alone. */
  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  [Symbol.dispose](): void {
    running.delete(this);
    const { pid, stdout } = this.#child;
    if (pid === undefined || stdout?.closed === true) return;
    try {
      process.kill(-pid, "SIGKILL");
    } catch {
      // The last process of the group has just exited.
    }
  }
}
