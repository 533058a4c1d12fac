/** The context of a command for the v2 API. */
import type { FlagValues } from "../cli/index.ts";
import { ExitError, type Shell } from "../ports/index.ts";
import { ClusterError, parseJson, V2Client, type V2Request } from "./v2-client.ts";

/** Exit codes of the v2 commands, which differ from those of v3. */
export const v2ExitCodes = { badArgs: 1, badConnection: 2, badAuth: 3, serverError: 4, notHealthy: 5 } as const;

/** The error response of the v2 keys API. */
export interface V2Refusal {
  readonly errorCode: number;
  readonly message: string;
  readonly cause?: string;
  readonly index?: number;
}

/** An error response of the v2 keys API. */
export class V2KeysError extends Error {
  override readonly name = "V2KeysError";

  constructor({ errorCode, message, cause = "", index = 0 }: V2Refusal) {
    super(`${errorCode}: ${message} (${cause}) [${index}]`);
  }
}

/** The context of one v2 `etcdctl` invocation. */
export class V2Session {
  readonly shell: Shell;
  readonly globals: FlagValues;
  readonly flags: FlagValues;
  readonly args: readonly string[];
  readonly dashAt: number | undefined;

  constructor(shell: Shell, line: Pick<V2Session, "globals" | "flags" | "args" | "dashAt">) {
    this.shell = shell;
    this.globals = line.globals;
    this.flags = line.flags;
    this.args = line.args;
    this.dashAt = line.dashAt;
  }

  /** The form in which responses are printed: simple, extended or json. */
  get format(): string {
    return this.globals.text("output");
  }

  /** Prints the error on stderr in the format of Go etcdctl's key commands, and exits with `exitCode`. */
  fail(exitCode: number, error: Error): never {
    this.shell.err(`Error:  ${error.message}\n`);
    if (error instanceof ClusterError) {
      this.shell.err(`${error.reasons.map((reason, at) => `error #${at}: ${reason}\n`).join("")}\n`);
    }
    throw new ExitError(exitCode);
  }

  /** Prints the reason on stderr and exits with code 1, as etcdctl's member, user and role commands do. */
  refuse(reason: string): never {
    this.shell.err(`${reason}\n`);
    throw new ExitError(1);
  }

  /**
   * Creates a client for the endpoints of all members. With `--no-sync` or `isSynced: false`, it uses only the
   * configured ones.
   */
  async client({ isSynced = true }: { readonly isSynced?: boolean } = {}): Promise<V2Client> {
    const { globals } = this;
    const client = new V2Client(this.shell, {
      endpoints: await this.#endpoints(),
      tls: {
        cert: this.#setting("cert-file", "CERT_FILE"),
        key: this.#setting("key-file", "KEY_FILE"),
        cacert: this.#setting("ca-file", "CA_FILE"),
        insecureSkipVerify: false,
      },
      user: await this.#user(),
      timeoutMs: globals.durationMs("timeout"),
      isDebug: globals.isOn("debug"),
    });
    if (!isSynced || globals.isOn("no-sync")) return client;

    try {
      if (await client.sync()) return client;
    } catch (error) {
      if (error instanceof ClusterError && error.isUnreachable) this.fail(v2ExitCodes.badConnection, error);
      return client;
    }

    const given = client.endpoints.join(",");
    this.shell.err("etcd cluster has no published client endpoints.\n");
    this.shell.err(`Try '--no-sync' if you want to access non-published client endpoints(${given}).\n`);
    return this.fail(v2ExitCodes.serverError, new Error("client: no endpoints available"));
  }

  /** Requests a path below `/v2`. Prints the error and exits unless the status is one of `wanted`. */
  async ask(client: V2Client, request: V2Request, wanted: readonly number[] = [200, 201]): Promise<unknown> {
    try {
      const { status, text } = await client.ask(request);
      if (wanted.includes(status)) return text === "" ? undefined : parseJson(text);
      const { message } = parseJson(text) as { message?: string };
      return this.refuse(message ?? `unexpected status code ${status}`);
    } catch (error) {
      if (error instanceof ExitError) throw error;
      return this.refuse((error as Error).message);
    }
  }

  #setting(flag: string, variable: string): string {
    return this.globals.text(flag) || (this.shell.env[`ETCDCTL_${variable}`] ?? "");
  }

  async #endpoints(): Promise<string[]> {
    const domain = this.#setting("discovery-srv", "DISCOVERY_SRV");
    if (domain !== "") {
      const isInsecure =
        this.globals.isOn("insecure-discovery") || (this.shell.env["ETCDCTL_INSECURE_DISCOVERY"] ?? "") !== "";
      const service = this.shell.env["ETCDCTL_DISCOVERY_SRV_NAME"] ?? "";
      const found = await this.shell.discover(domain, service).catch((error: Error) => this.refuse(error.message));
      const taken = found.filter((endpoint) => isInsecure || !endpoint.startsWith("http://"));
      if (taken.length > 0) return taken;
    }

    const given =
      this.#setting("endpoints", "ENDPOINTS") ||
      this.#setting("endpoint", "ENDPOINT") ||
      this.#setting("peers", "PEERS");
    const list = (given || "http://127.0.0.1:2379,http://127.0.0.1:4001").split(",").filter((item) => item !== "");
    return list.map((endpoint) => (endpoint.includes("://") ? endpoint : `http://${endpoint}`));
  }

  async #user(): Promise<{ name: string; password: string } | undefined> {
    const given = this.#setting("username", "USERNAME");
    if (given === "") return undefined;
    const colon = given.indexOf(":");
    if (colon >= 0) return { name: given.slice(0, colon), password: given.slice(colon + 1) };
    return { name: given, password: await this.shell.promptSecret("Password: ") };
  }
}
