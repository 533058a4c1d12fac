/**
 * A long-running application, which exists once for each client library. It watches `/config/` and `/jobs/`, keeps
 * `/leases/NAME` alive, and holds the lock `/locks/NAME`. It never logs in or watches again, unless its library does.
 *
 * Each line of its input names a round, in which it writes and then reads `/data/NAME`. It prints:
 *
 *     event KEY
 *     ok ABILITY ROUND
 *     failed ABILITY: ERROR    (it may work again)
 *     lost ABILITY: ERROR      (the library has given up)
 *
 * It prints only errors that its library reports, and nothing if a watch ends without one.
 */
import { Program, type TlsFiles } from "../../../harness/index.ts";

/** Everything that an application can keep or lose. */
export const abilities = ["config watch", "jobs watch", "lease", "lock", "write", "read"] as const;

/** One thing that an application can keep or lose. */
export type Ability = (typeof abilities)[number];

/** A client library, and the command that runs the application with it. */
export interface Library {
  readonly name: string;
  readonly api: "grpc" | "gateway" | "v2";
  readonly command: readonly string[];
  /** The name of this library's previous release, which it must do no worse than. */
  readonly predecessor?: string;
}

/** Where an application connects, and as whom. */
export interface AppOptions {
  readonly route: "direct" | "proxied";
  /** A library that takes only one endpoint uses the last. */
  readonly urls: readonly string[];
  readonly tls: TlsFiles;
  readonly login: { readonly name: string; readonly password: string } | undefined;
  readonly ttlSeconds: number;
}

/** A running application, and the record of what it saw. */
export class App extends Program {
  readonly name: string;
  readonly library: Library;
  readonly route: AppOptions["route"];
  readonly options: AppOptions;
  readonly #hasGroup: boolean;
  #roundCount = 0;

  constructor(library: Library, options: AppOptions) {
    const { route, urls, tls, login, ttlSeconds } = options;
    const name = `${library.name}.${route}`;
    const env = {
      PATH: process.env["PATH"],
      APP_NAME: name,
      APP_URLS: urls.join(),
      APP_URL: urls.at(-1),
      APP_CA: tls.ca,
      APP_CERT: tls.cert,
      APP_KEY: tls.key,
      APP_USER: login?.name ?? "",
      APP_PASSWORD: login?.password ?? "",
      APP_TTL: String(ttlSeconds),
    };
    // Only the shell scripts have child processes, and so need a process group.
    const detached = library.api !== "grpc";
    // The application ignores `--name`, which only names its log among the artifacts.
    super([...library.command, "--name", name], { env, input: "", keepsInputOpen: true, detached });

    this.name = name;
    this.library = library;
    this.route = route;
    this.options = options;
    this.#hasGroup = detached;
  }

  /** Starts a write and a read, unless those of an earlier round are still running. */
  startRound(round: string): void {
    const finishedCount = this.stdout.match(/^(ok|failed) read\b/gm)?.length ?? 0;
    if (finishedCount < this.#roundCount) return;

    this.#roundCount++;
    this.child.stdin?.write(`${round}\n`);
  }

  /** Returns whether a write and a read have succeeded in rounds of this name. */
  hasPassed(round: string): boolean {
    return this.printed(`ok write ${round}`) && this.printed(`ok read ${round}`);
  }

  /** Returns whether the application has printed this line. */
  printed(line: string): boolean {
    return this.stdout.includes(`${line}\n`);
  }

  /** Returns the latest error of this kind that the application has reported for an ability. */
  errorOf(kind: "failed" | "lost", ability: Ability): string | undefined {
    const prefix = `${kind} ${ability}: `;
    const line = this.stdout.split("\n").findLast((one) => one.startsWith(prefix));
    return line?.slice(prefix.length, 200);
  }

  /** Pauses or resumes the application together with its child processes. */
  signalGroup(signal: "SIGSTOP" | "SIGCONT"): void {
    if (this.alive) process.kill(this.#hasGroup ? -this.pid : this.pid, signal);
  }
}
