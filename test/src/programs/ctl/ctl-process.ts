/** Our `etcdctl` as a child process, for commands that run until they are stopped. */
import { after } from "node:test";
import { bin, Program } from "../../harness/index.ts";

// Every command started so far. The `after` hook kills them, because a test that times out never disposes of its
// commands.
const started: CtlProcess[] = [];
after(() => {
  for (const one of started) one[Symbol.dispose]();
});

/** A running command and its output so far. Disposing of it kills it and the job it has started. */
export class CtlProcess extends Program {
  /**
   * Resolves to the exit code once every process that shares etcdctl's output, including its job and the job's
   * descendants, has closed that output.
   */
  readonly closed = this.exited.then(({ code }) => code);

  constructor(args: readonly string[]) {
    super([process.execPath, bin("etcdctl"), ...args], { detached: true });
    started.push(this);
  }

  /** Whether the command has not exited yet. */
  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Waits until the output matches a pattern, and returns the match. */
  printed(pattern: RegExp): Promise<string> {
    return this.until(String(pattern), () => pattern.exec(this.stdout)?.[0]);
  }
}
