/**
 * `bin/etcd` as operators run it: any flags, any environment, on ports the system chooses, its log read line by line. Every wait has
 * a bound, and children die with this process.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bin, type Exit, Program } from "../harness/index.ts";

/** One line of the log. */
export type LogLine = Readonly<Record<string, unknown>>;

/** How to start, besides the flags. */
export interface SpawnOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Command that becomes the program. */
  readonly via?: readonly string[];
  readonly cwd?: string;
}

/** A process that was started. */
export class EtcdProcess extends Program {
  constructor(flags: readonly string[], { env = {}, via = [], cwd }: SpawnOptions = {}) {
    // CI runs some tests again with I/O threads.
    const { PATH, ETCD_IO_THREADS } = process.env;
    super([...via, process.execPath, bin("etcd"), ...flags], { env: { PATH, ETCD_IO_THREADS, ...env }, cwd });
  }

  /** The whole lines of the log so far; lines that are not JSON as `{ text }`. */
  get log(): LogLine[] {
    const lines = this.stderr.split("\n").slice(0, -1);
    return lines.map((text) => (text.startsWith("{") ? (JSON.parse(text) as LogLine) : { text }));
  }

  /** Waits for a line with this message; fails with the whole log when the process ends first or time is over. */
  async logged(message: string): Promise<LogLine> {
    return this.until(message, () => this.log.find(({ msg }) => msg === message));
  }

  /** Host and port for clients, once they are served. */
  async serving(): Promise<string> {
    const line = await this.logged("ready to serve client requests");
    return (line["client-urls"] as string[])[0] as string;
  }

  /** Starts a graceful shutdown, and waits for the exit. */
  stop(): Promise<Exit> {
    return this.kill("SIGTERM");
  }
}

/** A URL on any free port. */
export const anyPortUrl = "http://127.0.0.1:0";

/** Flags for a member in a directory, on any free ports. */
export function memberFlags(dataDir: string, more: readonly string[] = []): string[] {
  return [...memberFlagsAt(dataDir, anyPortUrl), ...more];
}

/** Flags for a member that serves clients at a given URL. */
export function memberFlagsAt(dataDir: string, clientUrl: string): string[] {
  const client = ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl];
  return ["--data-dir", dataDir, ...client, "--listen-peer-urls", anyPortUrl];
}

/** Starts a member and waits until it serves. */
export async function startMember(
  dataDir: string,
  more: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<{ etcd: EtcdProcess; endpoint: string }> {
  const etcd = new EtcdProcess(memberFlags(dataDir, more), { env });
  return { etcd, endpoint: await etcd.serving() };
}

/** Collects what a test has to undo. */
interface Undo {
  after(run: () => unknown): void;
}

/** A directory that is removed after the test. */
export function freshDirectory(test: Undo): string {
  const path = mkdtempSync(join(tmpdir(), "etcd-process-"));
  const remove = () => rmSync(path, { recursive: true, force: true });
  test.after(() => {
    // A server that a later hook stops may still write here, and an error would skip that hook.
    try {
      remove();
    } catch {
      process.once("exit", remove);
    }
  });
  return path;
}
