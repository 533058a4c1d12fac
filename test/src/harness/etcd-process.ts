/**
 * Starts and controls an `etcd` process. It passes the given flags unchanged, whereas `ServerProcess` generates them.
 */
import { bin, type Exit, Program } from "./program.ts";

/** One parsed JSON line of the server's log. */
export type LogLine = Readonly<Record<string, unknown>>;

/** The options for starting a server, other than its flags. */
export interface LaunchOptions {
  /** Program to run, found by path or on PATH. Default: this project's server, on the Node of this process. */
  readonly binary?: string;
  /** Environment variables. Only PATH and `ETCD_IO_THREADS`, which CI sets for some tests, are inherited. */
  readonly env?: Readonly<NodeJS.ProcessEnv>;
  /** Command prefix that runs the server, for example to enter a network namespace. It must `exec` the server. */
  readonly via?: readonly string[];
  readonly cwd?: string;
  /** Maximum number of characters of output to keep; the oldest are dropped. Default: no limit. */
  readonly outputLengthMax?: number;
}

const shutdownTimeoutMs = 10_000;

/** A running member, proxy or gateway. It is killed when this process exits. */
export class EtcdProcess extends Program {
  constructor(flags: readonly string[], { binary, env, via = [], ...options }: LaunchOptions = {}) {
    const program = binary === undefined ? [process.execPath, bin("etcd")] : [binary];
    const { PATH, ETCD_IO_THREADS } = process.env;

    super([...via, ...program, ...flags], { ...options, env: { PATH, ETCD_IO_THREADS, ...env } });
  }

  /** The complete lines of the log so far. A line that is not JSON appears as `{ text }`. */
  get log(): LogLine[] {
    const lines = this.stderr.split("\n").slice(0, -1);
    return lines.map((text) => (text.startsWith("{") ? (JSON.parse(text) as LogLine) : { text }));
  }

  /**
   * Waits for a log line whose `msg` equals `message`. Rejects with the log if the process exits first, or after a
   * minute.
   */
  logged(message: string): Promise<LogLine> {
    return this.until(message, () => this.log.find(({ msg }) => msg === message));
  }

  /** Resolves to the host and port for clients, once the server has logged that it is ready to serve. */
  async serving(): Promise<string> {
    const line = await this.logged("ready to serve client requests");
    return (line["client-urls"] as string[])[0] as string;
  }

  /** Shuts the server down gracefully, or kills it after 10 s. */
  async stop(): Promise<Exit> {
    const force = setTimeout(() => this.child.kill("SIGKILL"), shutdownTimeoutMs);
    const exit = await this.kill("SIGTERM");
    clearTimeout(force);
    return exit;
  }
}
