/** Three members on loopback with mutual TLS for clients and peers, administered with `etcdctl` and the certificate of root. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually, freePorts, ServerProcess } from "../harness/index.ts";
import { workingTree } from "../upgrade/index.ts";

const runFile = promisify(execFile);

/** The addresses, the data directory and the latest process of a member. */
export interface SecureMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  process: ServerProcess | undefined;
}

/** The flags that one start adds to the usual ones. */
export interface StartOptions {
  readonly moreFlags?: readonly string[];
}

/** Starts and administers the members; `dir` holds the certificates `ca`, `member` and `root`, and the data directories. */
export class SecureCluster {
  readonly members: readonly SecureMember[];
  readonly #dir: string;

  private constructor(dir: string, members: readonly SecureMember[]) {
    this.#dir = dir;
    this.members = members;
  }

  /** Chooses the ports of three members, and starts none. */
  static async plan(dir: string): Promise<SecureCluster> {
    const urls = (await freePorts(6)).map((port) => `https://127.0.0.1:${port}`);
    const members = ["m1", "m2", "m3"].map((name, i) => {
      return { name, clientUrl: urls[2 * i]!, peerUrl: urls[2 * i + 1]!, dataDir: join(dir, name), process: undefined };
    });
    return new SecureCluster(dir, members);
  }

  /** Starts a member from the installation at `root`, without waiting for it. */
  async spawn(member: SecureMember, root: string, { moreFlags = [] }: StartOptions = {}): Promise<ServerProcess> {
    const { name, clientUrl, peerUrl, dataDir } = member;
    const tls = (prefix: string) => [
      ...[`${prefix}cert-file`, join(this.#dir, "member.pem"), `${prefix}key-file`, join(this.#dir, "member-key.pem")],
      ...[`${prefix}trusted-ca-file`, join(this.#dir, "ca.pem"), `${prefix}client-cert-auth`],
    ];
    const flags = [
      ...["--name", name, "--log-level", "warn", ...tls("--"), ...tls("--peer-")],
      ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ...["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ...["--initial-cluster", this.members.map((one) => `${one.name}=${one.peerUrl}`).join(",")],
      // A truncated WAL makes the rebuilt member fetch its state from a peer.
      ...["--snapshot-count", "200", "--snapshot-catchup-entries", "100"],
      ...moreFlags,
    ];
    member.process = await ServerProcess.spawn({ binary: join(root, "bin/etcd"), dataDir, flags });
    return member.process;
  }

  /** Starts a member, and resolves when it serves a linearizable read. */
  async start(member: SecureMember, root: string, options: StartOptions = {}): Promise<void> {
    const process = await this.spawn(member, root, options);
    const isServing = await eventually(
      `${member.name} is healthy`,
      async () => process.alive && Boolean(await this.etcdctl(member, ["endpoint", "health"]).then(() => true)),
      120_000,
    );
    if (!isServing) throw new Error(`${member.name} exited while starting: ${process.output.slice(-4_000)}`);
  }

  /** Runs `etcdctl` as root against one member; resolves with its output, and rejects when it fails. */
  async etcdctl({ clientUrl }: SecureMember, args: readonly string[]): Promise<string> {
    const file = (name: string) => join(this.#dir, `${name}.pem`);
    const tls = ["--cacert", file("ca"), "--cert", file("root"), "--key", file("root-key")];
    const all = ["--endpoints", clientUrl, ...tls, ...args];
    return (await runFile(join(workingTree, "bin/etcdctl"), all, { maxBuffer: 256 * 1024 * 1024 })).stdout;
  }
}
