/** Runs the program of `lock`, `watch` or `exec-watch` as a child process, and reports its exit with Go's messages. */

import type { ChildProcess } from "node:child_process";
import { system } from "@etcd-ts/server/node";
import type { Ending } from "../ports/index.ts";
import { bytesOf, isUtf8 } from "../text/index.ts";

/** The environment of a child process, and the AbortSignal that stops the child. */
export interface ChildOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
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
    if (child?.pid !== undefined) stopped = system.stopProcessTree(child.pid);
  };
  stop?.addEventListener("abort", onStop);

  try {
    // For some failures, `spawn` throws instead of emitting an error: an empty name, a NUL byte, or an environment that
    // is too large.
    child = start(program, args, env);
    return await endingOf(child);
  } catch (error) {
    return { code: undefined, reason: whyNotStarted(program, error as NodeJS.ErrnoException) };
  } finally {
    stop?.removeEventListener("abort", onStop);
    await stopped;
  }
}

/**
 * Starts a program without standard input. Node passes only UTF-8 to a child, so other bytes go in a script to `sh`,
 * which replaces itself with the program.
 */
function start(program: string, args: readonly string[], env: ChildOptions["env"]): ChildProcess {
  const { spawn } = process.getBuiltinModule("node:child_process");
  const words = [program, ...args];
  const variables = Object.entries(env).map(([name, value = ""]) => `${name}=${value}`);
  const raw = variables.filter((variable) => !isUtf8(variable));

  // A shell would drop a NUL byte, which `spawn` refuses.
  if ((raw.length === 0 && words.every(isUtf8)) || [...words, ...raw].some((text) => text.includes("\0")))
    return spawn(program, args, { env, stdio: ["ignore", "inherit", "inherit"] });

  // A shell drops variables whose names are not identifiers, so `env` sets those. The others stay out of the command
  // line, which every user can read.
  const isIdentifier = (variable: string) => /^[a-z_]\w*=/i.test(variable);
  const others = variables.filter((variable) => !isIdentifier(variable));
  const command = others.length === 0 ? words : ["/usr/bin/env", "--", ...others, ...words];
  const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`;
  const exports = raw.filter(isIdentifier).map((variable) => `export ${quoted(variable)}; `);

  const child = spawn("/bin/sh", [], { env, stdio: ["pipe", "inherit", "inherit"] });
  // The child's exit reports a shell that ends before it has read the script.
  child.stdin.on("error", () => {});
  child.stdin.end(bytesOf(`${exports.join("")}exec ${command.map(quoted).join(" ")} </dev/null\n`));
  return child;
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
