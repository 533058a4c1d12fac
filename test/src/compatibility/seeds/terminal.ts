/**
 * A shell in a temporary folder that contains the programs that a document uses. A curl configuration file saves the
 * response headers, so that commands run unchanged. `close` kills everything that was started here. Servers are also
 * killed when this process exits or crashes.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Program } from "../../harness/index.ts";

/** Exit code and output of a command that has ended. */
export interface Ended {
  readonly exit: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** The HTTP status of the last response, after any redirects. */
  readonly status: number | undefined;
  readonly headers: ReadonlyMap<string, string>;
}

/** A handle to a server process that `Terminal.start` started. */
export interface Server {
  readonly url: string;
  readonly alive: boolean;
  /** Returns the tail of the server's log. */
  readonly output: () => string;
  readonly kill: (signal: NodeJS.Signals) => Promise<void>;
}

const outputKept = 65_536;
const commandTimeoutMs = 90_000;
const stopTimeoutMs = 10_000;

/** Runs a document's commands and servers in a temporary folder. */
export class Terminal {
  readonly folder = mkdtempSync(join(tmpdir(), "etcd-terminal-"));
  readonly #shells = new Set<Program>();
  #commands = 0;

  /** `program` is the command that replaces `./etcd` and `./bin/etcd`. */
  constructor(program: readonly string[]) {
    mkdirSync(join(this.folder, "bin"));
    const quoted = program.map((word) => `'${word}'`).join(" ");
    for (const path of ["etcd", "bin/etcd"].map((name) => join(this.folder, name))) {
      writeFileSync(path, `#!/bin/sh\nexec ${quoted} "$@"\n`);
      chmodSync(path, 0o755);
    }
  }

  /** Runs a command and waits for it to exit. */
  async run(command: string): Promise<Ended> {
    const home = this.#curlHome();
    const shell = this.#spawn(command, home);
    const exit = await exitWithin(shell, commandTimeoutMs);
    return { exit, stdout: shell.stdout, stderr: shell.stderr, ...lastResponse(join(home, "headers")) };
  }

  /** Starts a server without waiting for it to become ready. */
  start(command: string, url: string): Server {
    const shell = this.#spawn(`exec ${command}`, this.folder);
    endWithUs(shell.child);

    return {
      url,
      get alive() {
        return shell.alive;
      },
      output: () => shell.output,
      kill: async (signal) => {
        shell.child.kill(signal);
        await exitWithin(shell, stopTimeoutMs);
      },
    };
  }

  /** Kills all remaining processes and removes the folder. */
  async close(): Promise<void> {
    for (const shell of this.#shells) await exitWithin(shell, 0);
    rmSync(this.folder, { recursive: true, force: true });
  }

  #spawn(command: string, home: string): Program {
    const env = { ...process.env, CURL_HOME: home };
    const shell = new Program(["sh", "-c", command], {
      cwd: this.folder,
      env,
      detached: true,
      outputLengthMax: outputKept,
    });
    this.#shells.add(shell);
    return shell;
  }

  #curlHome(): string {
    const home = join(this.folder, `.curl-${this.#commands++}`);
    mkdirSync(home);
    const lines = ["silent", "show-error", `dump-header = "${join(home, "headers")}"`];
    writeFileSync(join(home, ".curlrc"), `${lines.join("\n")}\n`);
    return home;
  }
}

/**
 * Ensures that the child's process group is killed when this process exits. A helper shell detects the exit by the end
 * of its standard input.
 */
function endWithUs(child: ChildProcess): void {
  const guard = spawn("sh", ["-c", 'read -r _; kill -9 -"$0"', String(child.pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  child.once("close", () => guard.kill("SIGKILL"));
}

/**
 * Waits for a shell to exit, and returns its exit code. After `timeoutMs`, kills the shell and everything that it
 * started.
 */
async function exitWithin(shell: Program, timeoutMs: number): Promise<number | null> {
  const timer = setTimeout(() => shell[Symbol.dispose](), timeoutMs);
  const { code } = await shell.exited;
  clearTimeout(timer);
  return code;
}

function lastResponse(path: string): Pick<Ended, "status" | "headers"> {
  const text = existsSync(path) ? readFileSync(path, "utf8").trimEnd() : "";
  const [statusLine = "", ...lines] = (text.split("\r\n\r\n").at(-1) ?? "").split("\r\n");
  const status = /^HTTP\/[\d.]+ (\d+)/.exec(statusLine)?.[1];
  const headers = new Map(
    lines.map((line) => [line.slice(0, line.indexOf(":")).toLowerCase(), line.slice(line.indexOf(":") + 1).trim()]),
  );
  return { status: status === undefined ? undefined : Number(status), headers };
}
