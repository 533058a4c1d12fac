/**
 * The test fixture for one consumer: a member with authentication, a client, a working directory, and the consumer's
 * processes.
 */
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { EtcdClient } from "@etcd-ts/client";
import { services } from "@etcd-ts/proto";
import { Program, ServerProcess } from "../../harness/index.ts";

/** The login of every consumer that runs with authentication. */
export const login = { username: "root", password: "consumer-secret" } as const;

const outputKept = 4_000;
const runTimeoutMs = 300_000;

/** Returns the path of a consumer's program in this folder. */
export function sourceOf(name: string): string {
  return fileURLToPath(new URL(`../../../src/compatibility/consumers/${name}`, import.meta.url));
}

/** A process of the consumer. */
export interface Started {
  readonly child: ChildProcess;
  /** Resolves to the exit code, or to null after a signal. */
  readonly exited: Promise<number | null>;
  /** Returns the last part of what the process has written to stdout so far. */
  stdout(): string;
  /** Returns the last part of what the process has written to stdout and stderr so far. */
  readonly output: () => string;
}

/**
 * The test environment of one consumer: an etcd member, a client, a working directory and the consumer's processes.
 * `close` cleans up all of them.
 */
export class Stage {
  readonly folder: string;
  readonly client: EtcdClient;
  readonly #binary: string;
  readonly #started: Started[] = [];
  #server: ServerProcess;

  private constructor(server: ServerProcess, { binary, folder }: { binary: string; folder: string }) {
    this.#server = server;
    this.#binary = binary;
    this.folder = folder;
    this.client = new EtcdClient({ endpoints: server.endpoint, auth: login });
  }

  /** Starts a member on fresh data, and enables authentication. */
  static async open(binary: string): Promise<Stage> {
    const folder = mkdtempSync(join(tmpdir(), "etcd-consumer-"));
    const server = await ServerProcess.start({ binary, dataDir: join(folder, "etcd") });
    const { username: name, password } = login;
    const steps = {
      "user/add": { name, password },
      "role/add": { name },
      "user/grant": { user: name, role: name },
      enable: {},
    };
    for (const [path, body] of Object.entries(steps)) {
      const response = await fetch(`http://${server.endpoint}/v3/auth/${path}`, {
        method: "POST",
        body: JSON.stringify(body),
      });
      if (!response.ok) throw new Error(`auth/${path} failed: ${await response.text()}`);
    }
    return new Stage(server, { binary, folder });
  }

  get endpoint(): string {
    return this.#server.endpoint;
  }

  /** Disables authentication, for a consumer that runs without a login. */
  async disableAuth(): Promise<void> {
    await this.client.call(services.Auth.AuthDisable, {});
  }

  /** Kills the member and starts it again, which also invalidates its tokens. */
  async restart(): Promise<void> {
    const { dataDir, ports } = this.#server;
    await this.#server.kill();
    this.#server = await ServerProcess.start({ binary: this.#binary, dataDir, ports });
  }

  /** Writes a file into the working directory, and returns its path. */
  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** Starts a program with the stage's folder as its working directory and home directory. */
  start(program: string, args: readonly string[], variables: Readonly<Record<string, string>> = {}): Started {
    const env = { PATH: process.env["PATH"], HOME: this.folder, ...variables };
    const options = { cwd: this.folder, env, timeout: runTimeoutMs, outputLengthMax: outputKept };
    const running = new Program([program, ...args], options);

    const started = {
      child: running.child,
      exited: running.exited.then(({ code }) => code),
      stdout: () => running.stdout,
      output: () => running.output,
    };
    this.#started.push(started);
    return started;
  }

  async close(): Promise<void> {
    this.client.close();
    for (const { child } of this.#started) child.kill("SIGKILL");
    await Promise.all([this.#server.stop(), ...this.#started.map(({ exited }) => exited)]);
    rmSync(this.folder, { recursive: true, force: true });
  }
}
