/** Runs the program of `lock`, `watch` or `exec-watch` as a child process, and reports its exit with Go's messages. */
import type { ChildProcess } from "node:child_process";
import type { Ending } from "../ports/index.ts";
import { stopProcessTree } from "./stop-process-tree.ts";

/** Additional environment variables for a child process, and the AbortSignal that stops the child. */
export interface ChildOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly stop: AbortSignal | undefined;
}

/** Runs a program until it exits, and never rejects. See `Shell.run`. */
export async function runChild(
  [program = "", ...args]: readonly string[],
  { env, stop }: ChildOptions,
): Promise<Ending> {
  if (stop?.aborted === true) return { code: undefined, reason: "context canceled" };

  let stopped: Promise<void> | undefined;
  let child: ChildProcess | undefined;
  const onStop = (): void => {
    if (child?.pid !== undefined) stopped = stopProcessTree(child.pid);
  };
  stop?.addEventListener("abort", onStop);

  try {
    const { spawn } = process.getBuiltinModule("node:child_process");
    // For some failures, `spawn` throws instead of emitting an error: an empty name, a NUL byte, or an environment that
    // is too large.
    child = spawn(program, args, { env: { ...process.env, ...env }, stdio: ["ignore", "inherit", "inherit"] });
    return await endingOf(child);
  } catch (error) {
    return { code: undefined, reason: whyNotStarted(program, error as NodeJS.ErrnoException) };
  } finally {
    stop?.removeEventListener("abort", onStop);
    await stopped;
  }
}

function endingOf(child: ChildProcess): Promise<Ending> {
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("exit", (code, signal) => {
      if (signal !== null) resolve({ code: undefined, reason: `signal: ${signalWords[signal] ?? signal}` });
      else resolve({ code: code ?? undefined, reason: code === 0 ? undefined : `exit status ${code}` });
    });
  });
}

/** Go's descriptions of the signals that terminate a process. */
const signalWords: Readonly<Record<string, string>> = {
  SIGHUP: "hangup",
  SIGINT: "interrupt",
  SIGKILL: "killed",
  SIGSEGV: "segmentation fault",
  SIGTERM: "terminated",
  SIGABRT: "aborted",
};

function whyNotStarted(program: string, { code, message }: NodeJS.ErrnoException): string {
  if (code === "ENOENT" && !program.includes("/")) return `exec: "${program}": executable file not found in $PATH`;
  const words = { ENOENT: "no such file or directory", EACCES: "permission denied", E2BIG: "argument list too long" }[
    code ?? ""
  ];
  return `fork/exec ${program}: ${words ?? message}`;
}
