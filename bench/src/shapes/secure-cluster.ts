/** A cluster with mutual TLS for clients and between members, as kubeadm sets one up. Needs `openssl` on the PATH. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, processFigures, ServerProcess } from "@etcd-ts/test";
import type { LoadClient } from "../load-client.ts";
import { connectWire } from "../wire-client.ts";

const startTimeoutMs = 60_000;

/** Paths of a CA certificate and of one key pair, which members and clients share. */
export interface Certificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Running members on fresh directories; `stop` ends them and removes their files. */
export class SecureCluster {
  readonly certificates: Certificates;
  readonly #directory: string;
  readonly #members: ServerProcess[] = [];

  private constructor() {
    this.#directory = mkdtempSync(join(tmpdir(), "etcd-bench-"));
    process.once("exit", this.#removeFiles);
    this.certificates = writeCertificates(this.#directory);
  }

  /** Bootstraps a cluster and waits until every member serves linearizable reads. */
  static async start(binary: string, memberCount: number, flags: readonly string[] = []): Promise<SecureCluster> {
    const cluster = new SecureCluster();
    try {
      await cluster.#spawn(binary, memberCount, flags);
      for (const member of cluster.#members) await cluster.#waitFor(member);
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  get endpoints(): string[] {
    return this.#members.map(({ endpoint }) => endpoint);
  }

  get pids(): number[] {
    return this.#members.map(({ pid }) => pid);
  }

  /** CPU time of all members so far, in microseconds. */
  get cpuUs(): number {
    return this.#members.reduce((sum, { pid }) => sum + processFigures(pid).cpuUs, 0);
  }

  /** Mean anonymous memory of a member, in megabytes. */
  get anonymousMb(): number {
    return this.#members.reduce((sum, { pid }) => sum + processFigures(pid).ownBytes, 0) / this.#members.length / 1e6;
  }

  /** Opens a connection with the client certificate. */
  connect(endpoint: string): Promise<LoadClient> {
    const { ca, cert, key } = this.certificates;
    return connectWire(endpoint, { tls: { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) } });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
    process.off("exit", this.#removeFiles);
    this.#removeFiles();
  }

  readonly #removeFiles = (): void => rmSync(this.#directory, { recursive: true, force: true, maxRetries: 3 });

  async #spawn(binary: string, memberCount: number, moreFlags: readonly string[]): Promise<void> {
    const { ca, cert, key } = this.certificates;
    const ports = await freePorts(2 * memberCount);
    const urls = ports.map((port) => `https://127.0.0.1:${port}`);
    const names = Array.from({ length: memberCount }, (_, i) => `m${i + 1}`);
    const tlsFlags = ["--", "--peer-"].flatMap((prefix) =>
      [`cert-file=${cert}`, `key-file=${key}`, `trusted-ca-file=${ca}`, "client-cert-auth"].map(
        (flag) => prefix + flag,
      ),
    );
    for (const [i, name] of names.entries()) {
      const [client, peer] = [urls[2 * i], urls[2 * i + 1]];
      const flags = [
        ...[`--name=${name}`, `--quota-backend-bytes=${8 * 2 ** 30}`, ...tlsFlags, ...moreFlags],
        ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
        ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
        `--initial-cluster=${names.map((each, k) => `${each}=${urls[2 * k + 1]}`).join(",")}`,
      ];
      const where = { dataDir: join(this.#directory, name), ports: [ports[2 * i]!, ports[2 * i + 1]!] as const };
      this.#members.push(await ServerProcess.spawn({ binary, flags, ...where }));
    }
  }

  async #waitFor(member: ServerProcess): Promise<void> {
    const deadline = performance.now() + startTimeoutMs;
    for (;;) {
      try {
        const client = await this.connect(member.endpoint);
        const getA = Uint8Array.of(0x0a, 1, 0x61);
        const error = await new Promise((resolve) => client.unary("/etcdserverpb.KV/Range", getA, resolve));
        client.close();
        if (error === undefined) return;
      } catch {
        // The member does not listen yet.
      }
      if (!member.alive || performance.now() > deadline) throw new Error(`a member did not start: ${member.output}`);
      await sleep(50);
    }
  }
}

function writeCertificates(directory: string): Certificates {
  const openssl = (command: string) => execFileSync("openssl", command.split(" "), { cwd: directory, stdio: "pipe" });
  const newKey = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
  writeFileSync(join(directory, "usage"), "subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth\n");
  openssl(`req -x509 ${newKey} -keyout ca.key -out ca.pem -days 2 -subj /CN=ca`);
  openssl(`req ${newKey} -keyout key.pem -out request.pem -subj /CN=bench`);
  openssl("x509 -req -in request.pem -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 -extfile usage -out cert.pem");
  return { ca: join(directory, "ca.pem"), cert: join(directory, "cert.pem"), key: join(directory, "key.pem") };
}
