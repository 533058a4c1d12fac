/**
 * The context of a command for the v3 API: its flags and arguments, a client built from the global flags, and output in
 * the chosen format.
 */
import { type CallOptions, EtcdError, type RawClient } from "@etcd-ts/client";
import type { MethodInfo } from "@etcd-ts/proto";
import { type Flag, type FlagValues, type Invocation, inheritedFlags, type Program } from "../cli/index.ts";
import { commandError, ExitError, exitCodes, type Shell } from "../ports/index.ts";
import { type Format, formatNamed, showView, type ValueDecoder, type View } from "../print/index.ts";
import { isUtf8 } from "../text/index.ts";
import { type Cluster, clusterOf, connectTo, type Timeouts } from "./connect.ts";
import { errorText } from "./error-text.ts";
import { globalFlags, readEnvironment, variableOf } from "./global-flags.ts";

/** Flags whose values `--debug` masks. */
const secrets = new Set(["password", "user", "auth-jwt-token"]);

/** Options of a call, and how the program exits if it fails. */
export interface SessionCall extends CallOptions {
  /** The program's exit code if the call fails. Default: 1. */
  readonly exitCode?: number;
  /** Text that begins the error message if the call fails. The reason for the failure follows it in parentheses. */
  readonly complaint?: string;
}

/** The context of one v3 `etcdctl` invocation. */
export class Session {
  readonly shell: Shell;
  readonly flags: FlagValues;
  readonly args: readonly string[];
  /** The number of arguments before `--`; undefined if there is no `--`. */
  readonly dashAt: number | undefined;
  readonly program: Program<Session>;
  /** Whether the simple output format prints only the values, without their keys. */
  valuesOnly = false;
  /** Whether the password prompt goes to stderr. By default it goes to standard output, as in Go's etcdctl. */
  promptsOnStderr = false;
  /** The function that converts values to readable text for printing; undefined unless `--decode` is set. */
  decoder: ValueDecoder | undefined;
  readonly #inherited: readonly Flag[];
  readonly #clients: RawClient[] = [];
  #cluster: Promise<Cluster> | undefined;
  #client: Promise<RawClient> | undefined;
  #hasEnvironment = false;
  #isAnswered = false;

  constructor(
    { path, flags, args, dashAt }: Invocation<Session>,
    world: { readonly shell: Shell; readonly program: Program<Session> },
  ) {
    this.flags = flags;
    this.#inherited = inheritedFlags(path);
    this.args = args;
    this.dashAt = dashAt;
    this.shell = world.shell;
    this.program = world.program;
  }

  /**
   * Returns the client for the cluster that the global flags describe. The first call creates it, and later calls reuse
   * it.
   */
  client(): Promise<RawClient> {
    this.#client ??= this.cluster().then((cluster) => this.connect(cluster));
    return this.#client;
  }

  /**
   * Returns the cluster that the global flags describe. The first call prompts for a password if `--user` needs one.
   */
  cluster(): Promise<Cluster> {
    this.#cluster ??= this.#readCluster();
    return this.#cluster;
  }

  /** Creates an additional client for the given cluster, with the timeouts from the global flags. */
  async connect(cluster: Cluster): Promise<RawClient> {
    // A negative duration means no limit, like 0.
    const limitMs = (name: string): number => Math.max(0, this.flags.durationMs(name));
    const patience: Timeouts = {
      dialTimeoutMs: limitMs("dial-timeout"),
      keepaliveIntervalMs: limitMs("keepalive-time"),
      keepaliveTimeoutMs: limitMs("keepalive-timeout"),
    };
    const client = await connectTo(cluster, { shell: this.shell, patience });
    this.#clients.push(client);
    return client;
  }

  /** Closes every client, which ends the watches and keep-alives that the command has left running. */
  close(): void {
    for (const client of this.#clients) void client.close();
  }

  /** The output format. Exits the program if `--write-out` names an unknown one. */
  get format(): Format {
    this.#readEnvironment();
    return formatNamed(this.flags.text("write-out"));
  }

  /** The timeout of short-running commands, in milliseconds. */
  get timeoutMs(): number {
    return this.flags.durationMs("command-timeout");
  }

  /** Calls a method with the command timeout. Exits the program if the call fails. */
  async call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Partial<Request>,
    { exitCode, complaint, ...options }: SessionCall = {},
  ): Promise<Response> {
    const client = await this.client();
    // Reject invalid UTF-8. Encoding the request would replace invalid bytes with U+FFFD, which would make different
    // names or passwords equal.
    const [field] = Object.entries(request).find(([, value]) => typeof value === "string" && !isUtf8(value)) ?? [];
    if (field !== undefined) throw commandError(`the ${field} contains invalid UTF-8`);

    try {
      const response = await client.call(method, request, { timeoutMs: this.timeoutMs, ...options });
      this.#isAnswered = true;
      return response;
    } catch (error) {
      throw this.failure(error, { exitCode, complaint });
    }
  }

  /** Converts an error into an ExitError. An authentication failure counts as a connection error. */
  failure(
    error: unknown,
    { exitCode = exitCodes.error, complaint }: { exitCode?: number | undefined; complaint?: string | undefined } = {},
  ): ExitError {
    if (error instanceof ExitError) return error;
    const reason = this.reasonOf(error);
    if (error instanceof EtcdError && (error.code === "authFailed" || this.#isLoginLate(error)))
      return new ExitError(exitCodes.badConnection, reason);
    return new ExitError(exitCode, complaint === undefined ? reason : `${complaint} (${reason})`);
  }

  /** Returns an error's text, and prints a warning with the last connection error if one caused a timeout. */
  reasonOf(error: unknown): string {
    if (error instanceof EtcdError && error.code === "deadlineExceeded" && error.cause instanceof EtcdError) {
      const { endpoint = "a member", message } = error.cause;
      this.shell.err(`Warning: the last attempt at ${endpoint} failed: ${message}\n`);
    }
    return errorText(error);
  }

  /** Prints a response. Exits the program if the view does not support the requested format. */
  show(view: View): void {
    const style = { isHex: this.flags.isOn("hex"), valuesOnly: this.valuesOnly, format: this.format };
    const pieces = showView(view, { ...style, decoder: this.decoder });
    for (const piece of pieces) this.shell.out(piece);
  }

  /** Returns whether a timeout probably occurred during the login: `--user` is set, and no `call` has succeeded yet. */
  #isLoginLate(error: EtcdError): boolean {
    return error.code === "deadlineExceeded" && !this.#isAnswered && this.flags.text("user") !== "";
  }

  /**
   * Returns the cluster settings from the global flags and their environment variables. With `--debug`, prints those
   * flags.
   */
  #readCluster(): Promise<Cluster> {
    this.#readEnvironment();
    if (this.flags.isOn("debug")) {
      for (const { name } of globalFlags) {
        const value = secrets.has(name) && this.flags.isSet(name) ? "***" : this.flags.describe(name);
        this.shell.err(`${variableOf(name)}=${value}\n`);
      }
    }

    void this.format;
    return clusterOf(this.flags, this.shell, { promptStream: this.promptsOnStderr ? "err" : "out" });
  }

  #readEnvironment(): void {
    if (this.#hasEnvironment) return;
    this.#hasEnvironment = true;
    readEnvironment(this.flags, { inherited: this.#inherited, shell: this.shell });
  }
}
