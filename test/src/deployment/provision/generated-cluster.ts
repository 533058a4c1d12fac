/**
 * A cluster that runs as an operator would run it: `etcdutl init` writes the folders, each is copied to a "host"
 * folder, and the members start from those copies in another working directory. Changed certificates reach a member or
 * client only through `distribute`.
 */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  binFolder,
  EtcdClient,
  EtcdProcess,
  eventually,
  type Finished,
  readTlsFiles,
  runProgram,
  type TlsFiles,
} from "../../harness/index.ts";

/** The directory and the programs that a `GeneratedCluster` uses. */
export interface GeneratedClusterOptions {
  readonly dir: string;
  /** The folder with `etcd`, `etcdctl` and `etcdutl`. Default: that of the working tree. */
  readonly programs?: string;
  /** A command prefix for every program, for example to run it as another user. */
  readonly via?: readonly string[];
}

/**
 * Runs `etcdutl` and `etcdctl` on a folder that `etcdutl init` generates, and starts members from copies of that
 * folder.
 */
export class GeneratedCluster {
  /** The folder in which `etcdutl init` generates the cluster's files. */
  readonly folder: string;
  readonly #options: GeneratedClusterOptions;
  readonly #members = new Map<string, EtcdProcess>();

  constructor(options: GeneratedClusterOptions) {
    this.#options = options;
    this.folder = join(options.dir, "cluster");
  }

  /** Runs `etcdutl` with the arguments in `line`, in which the word DIR stands for the cluster's folder. */
  tryEtcdutl(line: string, env: NodeJS.ProcessEnv = {}): Promise<Finished> {
    const words = line.split(" ").map((word) => (word === "DIR" ? this.folder : word));
    return this.#run([this.#program("etcdutl"), ...words], env);
  }

  /** Like `tryEtcdutl`, but rejects if the command fails. */
  async etcdutl(line: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
    return outputOf(await this.tryEtcdutl(line, env));
  }

  /**
   * Runs `etcdctl` in a shell that has sourced the `env` file from the host's copy of a user's folder. Rejects if the
   * command fails.
   */
  async etcdctl(line: string, options: { as?: string; program?: string } = {}): Promise<string> {
    return outputOf(await this.tryEtcdctl(line, options));
  }

  /** Like `etcdctl`, but resolves also if the command fails. */
  tryEtcdctl(
    line: string,
    { as = "admin", program = this.#program("etcdctl"), timeout = "30s" } = {},
  ): Promise<Finished> {
    const script = '. "$1" && shift && exec "$@"';
    const command = ["sh", "-c", script, "sh", join(this.copyOf(as), "env"), program, ...line.split(" ")];
    return this.#run(command, { ETCDCTL_COMMAND_TIMEOUT: timeout, ETCDCTL_DIAL_TIMEOUT: timeout });
  }

  /** Returns the path of the host's copy of a member's or user's folder. */
  copyOf(folder: string): string {
    return join(this.#options.dir, "other host", folder);
  }

  /** Copies whole folders to their hosts. */
  install(...folders: readonly string[]): void {
    for (const folder of folders) cpSync(join(this.folder, folder), this.copyOf(folder), { recursive: true });
  }

  /** Overwrites the files in the hosts' `tls` folders one by one and in place, as `scp` does. */
  distribute(...folders: readonly string[]): void {
    for (const folder of folders) {
      const source = join(this.folder, folder, "tls");
      for (const file of readdirSync(source))
        writeFileSync(join(this.copyOf(folder), "tls", file), readFileSync(join(source, file)));
    }
  }

  /** Returns the paths of a user's certificate, key and CA file, in the host's copy of the user's folder. */
  filesOf(folder: string): TlsFiles {
    const tls = join(this.copyOf(folder), "tls");
    return { ca: join(tls, "ca.crt"), cert: join(tls, "client.crt"), key: join(tls, "client.key") };
  }

  /**
   * Starts a member from the copy of its folder. The command prefix `via` comes before `GeneratedClusterOptions.via`.
   */
  start(name: string, via: readonly string[] = []): EtcdProcess {
    const member = new EtcdProcess(["--config-file", join(this.copyOf(name), "etcd.yaml")], {
      binary: this.#program("etcd"),
      via: [...via, ...(this.#options.via ?? [])],
      cwd: "/",
    });
    this.#members.set(name, member);
    return member;
  }

  /** Resolves when the cluster has `count` members, and each is a voter that serves linearizable reads. */
  async healthy(count: number): Promise<void> {
    const attempt = async () => {
      const output = await this.etcdctl("endpoint health --cluster -w json");
      return JSON.parse(output).length === count || undefined;
    };
    await eventually(`${count} members are healthy`, attempt, 120_000);
  }

  /** Kills all members, and waits until they have exited. */
  async kill(): Promise<void> {
    await Promise.all(Array.from(this.#members.values(), (member) => member.kill()));
  }

  #program(name: string): string {
    return join(this.#options.programs ?? binFolder, name);
  }

  #run(command: readonly string[], env: NodeJS.ProcessEnv): Promise<Finished> {
    const [program = "", ...args] = [...(this.#options.via ?? []), ...command];
    return runProgram(program, args, { cwd: "/", env: { PATH: process.env["PATH"], ...env }, timeout: 120_000 });
  }
}

function outputOf({ code, stdout, stderr }: Finished): string {
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/**
 * Puts a key over a new connection, reading the certificate files afresh. Without `files`, it uses no TLS. It never
 * retries.
 */
export async function putOnce(
  endpoint: string,
  { files, key }: { files: TlsFiles | undefined; key: string },
): Promise<void> {
  const client = new EtcdClient(endpoint, files && readTlsFiles(files));
  try {
    await client.call("KV.Put", { key: Buffer.from(key) }, 60_000);
  } finally {
    client.close();
  }
}
