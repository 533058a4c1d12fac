/**
 * One etcd-compatible server as a child process on loopback: started with etcd's own flags, watched, killed and started
 * again on the same directory. It knows nothing of who made the binary, so every suite that uses it can be checked
 * against the real etcd first. Children die with this process.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { request } from "node:http";
import { request as requestSecurely } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "./free-ports.ts";
import { type Exit, Program } from "./program.ts";

/** How to start a server. */
export interface ServerOptions {
  /** Program to run, found by path or on PATH. */
  readonly binary: string;
  /** Data directory to open; default: a fresh one, removed by `stop`. */
  readonly dataDir?: string;
  /** Address to listen on; default: 127.0.0.1. */
  readonly host?: string;
  /** Command that runs the program, such as one that enters a network namespace and then becomes the program. */
  readonly via?: readonly string[];
  /** Environment variables in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** Client and peer port; default: free ones. */
  readonly ports?: readonly [number, number];
  /** False when `flags` let the server find the other members; default: it bootstraps a cluster of its own. */
  readonly bootstrapsAlone?: boolean;
  /** Command-line flags in addition to the usual ones. */
  readonly flags?: readonly string[];
  /** Serve clients over TLS, with a certificate that the server makes for itself. */
  readonly isSecure?: boolean;
  /** Longest wait for `/health` to succeed; default 30 s. */
  readonly startTimeoutMs?: number;
}

/** A server that was started; see `ServerProcess.start`. */
export class ServerProcess extends Program {
  readonly #ownsDirectory: boolean;
  readonly #isSecure: boolean;
  /** Host and port for clients. */
  readonly endpoint: string;
  readonly ports: readonly [number, number];
  readonly dataDir: string;

  private constructor(
    command: readonly string[],
    options: ServerOptions & { dataDir: string; owns: boolean; host: string; ports: readonly [number, number] },
  ) {
    super(command, { env: { ...process.env, ...options.env }, outputLengthMax: 512 * 1024 });
    this.#isSecure = options.isSecure ?? false;
    this.#ownsDirectory = options.owns;
    this.dataDir = options.dataDir;
    this.ports = options.ports;
    this.endpoint = `${options.host}:${options.ports[0]}`;
  }

  /** Starts the process without waiting until it serves. */
  static async spawn(options: ServerOptions): Promise<ServerProcess> {
    const [client = 0, peer = 0] = options.ports ?? (await freePorts(2));
    const dataDir = options.dataDir ?? mkdtempSync(join(tmpdir(), "etcd-test-"));
    const { host = "127.0.0.1", via = [], isSecure = false } = options;
    const [clientUrl, peerUrl] = [`http${isSecure ? "s" : ""}://${host}:${client}`, `http://${host}:${peer}`];
    const flags = [
      ["--name", "n1", "--data-dir", dataDir, "--log-level", "error"],
      ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      options.bootstrapsAlone === false ? [] : ["--initial-cluster", `n1=${peerUrl}`],
      isSecure ? ["--auto-tls"] : [],
      options.flags ?? [],
    ].flat();
    const owns = options.dataDir === undefined;
    return new ServerProcess([...via, options.binary, ...flags], {
      ...options,
      dataDir,
      owns,
      host,
      ports: [client, peer],
    });
  }

  /** Starts a server and waits until it serves; throws with its last output when it ends or stays silent, and ends it then. */
  static async start(options: ServerOptions): Promise<ServerProcess> {
    const server = await ServerProcess.spawn(options);
    try {
      await server.waitUntilHealthy(options.startTimeoutMs ?? 30_000);
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  /** Polls `/health` until it returns 200. */
  async waitUntilHealthy(timeoutMs: number): Promise<void> {
    const tail = () => this.output.slice(-16_384);
    const deadline = performance.now() + timeoutMs;
    while (!(await isHealthy(this.endpoint, this.#isSecure))) {
      if (!this.alive) {
        const { code, signal } = await this.exited;
        throw new Error(`the server ended with ${signal ?? code} while starting: ${tail()}`);
      }
      if (performance.now() > deadline) throw new Error(`the server did not serve in ${timeoutMs} ms: ${tail()}`);
      await sleep(5);
    }
  }

  /** Ends the process, forcibly after 10 s, and removes a directory that was made for it. */
  async stop(): Promise<Exit> {
    const force = setTimeout(() => this.child.kill("SIGKILL"), 10_000);
    const exit = await this.kill("SIGTERM");
    clearTimeout(force);
    if (this.#ownsDirectory) rmSync(this.dataDir, { recursive: true, force: true });
    return exit;
  }
}

async function isHealthy(endpoint: string, isSecure: boolean): Promise<boolean> {
  const options = { timeout: 2_000, agent: false } as const;
  const call = isSecure
    ? requestSecurely(`https://${endpoint}/health`, { ...options, rejectUnauthorized: false })
    : request(`http://${endpoint}/health`, options);
  call.end();
  call.on("timeout", () => call.destroy());
  try {
    const [response] = await once(call, "response");
    response.resume();
    return response.statusCode === 200;
  } catch {
    return false;
  }
}
