/**
 * One etcd-compatible server as a child process. It is started with etcd's own flags only, so every suite that uses it
 * can be checked against Go etcd. It is killed when this process exits.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { request } from "node:http";
import { request as requestSecurely } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdProcess } from "./etcd-process.ts";
import { freePorts } from "./free-ports.ts";
import type { Exit } from "./program.ts";
import { mutualTlsFlags, readTlsFiles, type TlsClientOptions, type TlsFiles } from "./tls-files.ts";

/** Which listeners of a server use TLS; default: none. */
export interface ServerTls {
  /** Whether to serve clients over TLS with a self-signed certificate (`--auto-tls`). */
  readonly isSecure?: boolean;
  /**
   * Certificate files with which the server requires mutual TLS of clients. The harness's clients present the same
   * certificate.
   */
  readonly clientTls?: TlsFiles;
  /** Certificate files with which the server requires mutual TLS of peers. */
  readonly peerTls?: TlsFiles;
}

/** The options for starting a server process. */
export interface ServerOptions extends ServerTls {
  /** Program to run, found by path or on PATH. */
  readonly binary: string;
  /** The name of the member; default: n1. */
  readonly name?: string;
  /** Data directory to open; default: a fresh one, removed by `stop`. */
  readonly dataDir?: string;
  /** Address to listen on; default: 127.0.0.1. */
  readonly host?: string;
  /** Command prefix that runs the server, for example to enter a network namespace. It must `exec` the server. */
  readonly via?: readonly string[];
  /** Environment variables in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** Client and peer port; default: free ones. */
  readonly ports?: readonly [number, number];
  /**
   * Whether the server bootstraps a single-member cluster; default: true. Set it to false if `flags` tell it how to
   * find its cluster.
   */
  readonly bootstrapsAlone?: boolean;
  /** Command-line flags that follow the generated ones, and so override them. */
  readonly flags?: readonly string[];
  /** Longest wait for `/health` to succeed; default 30 s. */
  readonly startTimeoutMs?: number;
}

/** The host of a server, and its client and peer port. */
interface Address {
  readonly host: string;
  readonly ports: readonly [number, number];
}

/** The options of a server after its address and data directory are chosen. */
type PlacedOptions = ServerOptions & Address & { readonly dataDir: string };

/** A server process with generated flags, ports and data directory. Create one with `ServerProcess.start`. */
export class ServerProcess extends EtcdProcess {
  /** Host and port for clients. */
  readonly endpoint: string;
  readonly ports: readonly [number, number];
  readonly dataDir: string;
  readonly binary: string;
  /** The whole command line after the binary. */
  readonly flags: readonly string[];
  readonly #tls: ServerTls;
  readonly #ownsDirectory: boolean;

  private constructor(options: PlacedOptions, ownsDirectory: boolean) {
    const { via = [], binary, env } = options;
    const flags = flagsOf(options);
    super(flags, { binary, via, env: { ...process.env, ...env }, outputLengthMax: 512 * 1024 });

    this.endpoint = `${options.host}:${options.ports[0]}`;
    this.ports = options.ports;
    this.dataDir = options.dataDir;
    this.binary = binary;
    this.flags = flags;
    this.#tls = options;
    this.#ownsDirectory = ownsDirectory;
  }

  /** Starts the process without waiting until it serves. */
  static async spawn(options: ServerOptions): Promise<ServerProcess> {
    const host = options.host ?? "127.0.0.1";
    const [client = 0, peer = 0] = options.ports ?? (await freePorts(2));
    const dataDir = options.dataDir ?? mkdtempSync(join(tmpdir(), "etcd-test-"));

    return new ServerProcess({ ...options, host, ports: [client, peer], dataDir }, options.dataDir === undefined);
  }

  /** Starts a server and waits until it serves. If it does not, stops it and rejects with its last output. */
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

  /** Polls `/health` until it returns 200. Rejects with the last output if the process exits or the timeout passes. */
  async waitUntilHealthy(timeoutMs: number): Promise<void> {
    const tail = () => this.output.slice(-16_384);
    const deadline = performance.now() + timeoutMs;
    const tls = clientOptionsFor(this.#tls);

    while (!(await isHealthy(this.endpoint, tls))) {
      if (!this.alive) {
        const { code, signal } = await this.exited;
        throw new Error(`the server ended with ${signal ?? code} while starting: ${tail()}`);
      }
      if (performance.now() > deadline) throw new Error(`the server did not serve in ${timeoutMs} ms: ${tail()}`);
      await sleep(5);
    }
  }

  /**
   * Shuts the server down gracefully, or kills it after 10 s. Removes the data directory unless the caller chose it.
   */
  override async stop(): Promise<Exit> {
    const exit = await super.stop();

    if (this.#ownsDirectory) rmSync(this.dataDir, { recursive: true, force: true });
    return exit;
  }
}

/** Returns the URLs that a server listens on and advertises. */
export function urlsOf({ host, ports }: Address, tls: ServerTls): { clientUrl: string; peerUrl: string } {
  const clientScheme = tls.isSecure || tls.clientTls ? "https" : "http";
  const peerScheme = tls.peerTls ? "https" : "http";
  return { clientUrl: `${clientScheme}://${host}:${ports[0]}`, peerUrl: `${peerScheme}://${host}:${ports[1]}` };
}

/**
 * Returns the TLS options with which a client connects to a server with these settings, or undefined if it serves
 * clients without TLS.
 */
export function clientOptionsFor({ isSecure, clientTls }: ServerTls): TlsClientOptions | undefined {
  if (clientTls !== undefined) return readTlsFiles(clientTls);
  return isSecure ? { rejectUnauthorized: false } : undefined;
}

function flagsOf(options: PlacedOptions): string[] {
  const { name = "n1", dataDir, bootstrapsAlone = true, isSecure, clientTls, peerTls } = options;
  const { clientUrl, peerUrl } = urlsOf(options, options);

  return [
    ["--name", name, "--data-dir", dataDir, "--log-level", "error"],
    ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
    ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
    bootstrapsAlone ? ["--initial-cluster", `${name}=${peerUrl}`] : [],
    isSecure ? ["--auto-tls"] : [],
    clientTls ? mutualTlsFlags("--", clientTls) : [],
    peerTls ? mutualTlsFlags("--peer-", peerTls) : [],
    options.flags ?? [],
  ].flat();
}

async function isHealthy(endpoint: string, tls: TlsClientOptions | undefined): Promise<boolean> {
  const options = { timeout: 2_000, agent: false } as const;
  const call = tls
    ? requestSecurely(`https://${endpoint}/health`, { ...options, ...tls })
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
