/** The members of the large-store benchmark, and calls to them. */
import { mkdtempSync, statSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MemberAddRequest, MemberAddResponse, MemberRemoveRequest, StatusResponse } from "@etcd-ts/proto";
import { freePorts, ServerProcess } from "@etcd-ts/test";
import type { LoadClient } from "../load-client.ts";
import { connectWire } from "../wire-client.ts";

const timeoutMs = 3_600_000;
const pollMs = 50;
const noBytes = new Uint8Array(0);

/** Sends one request, such as `KV/Put`; resolves with a copy of the response. */
export function call(client: LoadClient, method: string, request: Uint8Array = noBytes): Promise<Uint8Array> {
  return new Promise((resolve, reject) =>
    client.unary(`/etcdserverpb.${method}`, request, (error, response) =>
      error === undefined ? resolve(new Uint8Array(response)) : reject(new Error(`${method} failed: ${error}`)),
    ),
  );
}

interface RequestCodec<Request> {
  create(fields: Partial<Request>): Request;
  encode(request: Request): Uint8Array;
}

/** The program, directory and size of a cluster. */
export interface ClusterOptions {
  readonly binary: string;
  /** Directory for all data; the caller removes it. */
  readonly root: string;
  readonly members: number;
}

/** A cluster without a quota. Clients use its first member. */
export class LargeCluster {
  readonly members: ServerProcess[] = [];
  /** Connected to the first member. */
  client!: LoadClient;
  readonly #options: ClusterOptions;
  readonly #peerPorts: number[] = [];

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const ports = await freePorts(2 * this.#options.members);
    this.#peerPorts.push(...ports.filter((_, at) => at % 2 === 1));
    for (let at = 0; at < this.#options.members; at++) {
      this.members.push(await this.#spawn(at, { ports: [ports[2 * at]!, ports[2 * at + 1]!] }));
    }
    await this.#connect();
  }

  async status(client = this.client): Promise<StatusResponse> {
    return StatusResponse.decode(await call(client, "Maintenance/Status"));
  }

  /** Sends a request to the first member. */
  request<Request>(method: string, codec: RequestCodec<Request>, fields: Partial<Request>): Promise<Uint8Array> {
    return call(this.client, method, codec.encode(codec.create(fields)));
  }

  /** Stops all members gracefully, and keeps their data. */
  async stop(): Promise<void> {
    this.client?.close();
    await Promise.all(this.members.map((member) => member.kill("SIGTERM")));
  }

  /** Starts the stopped members again, and resolves when all serve. */
  async restart(): Promise<void> {
    for (const [at, { ports, dataDir }] of this.members.entries()) {
      this.members[at] = await this.#spawn(at, { ports, dataDir });
    }
    await this.#connect();
  }

  /** Stops a follower other than the first member, starts it again, and resolves when it serves and has caught up. Needs three members. */
  async restartFollower(whileStopped: (dataDir: string) => Promise<void>): Promise<void> {
    const second = await this.#statusOf(this.members[1]!);
    const at = second!.leader === second!.header!.memberId ? 2 : 1;
    const stopped = this.members[at]!;
    await stopped.kill("SIGTERM");
    await whileStopped(stopped.dataDir);
    const follower = await this.#spawn(at, stopped);
    this.members[at] = follower;
    await follower.waitUntilHealthy(timeoutMs);
    await this.#waitForRevision(follower, (await this.status()).header!.revision);
  }

  /** Adds a learner and resolves when it has all data that existed before; the result removes it again. */
  async addLearner(): Promise<() => Promise<void>> {
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    const { revision } = (await this.status()).header!;
    const fields = { peerUrls: [`http://127.0.0.1:${peerPort}`], isLearner: true };
    const { member } = MemberAddResponse.decode(await this.request("Cluster/MemberAdd", MemberAddRequest, fields));
    this.#peerPorts.push(peerPort);
    const learner = await this.#spawn(this.members.length, { ports: [clientPort, peerPort], joins: true });
    this.members.push(learner);
    await this.#waitForRevision(learner, revision);
    return async () => {
      await this.members.pop()!.kill();
      this.#peerPorts.pop();
      await this.request("Cluster/MemberRemove", MemberRemoveRequest, { id: member!.id });
      await rm(learner.dataDir, { recursive: true });
    };
  }

  async #waitForRevision(member: ServerProcess, revision: number): Promise<void> {
    while (((await this.#statusOf(member))?.header?.revision ?? 0) < revision) {
      if (!member.alive) throw new Error(`a member exited: ${member.output}`);
      await sleep(pollMs);
    }
  }

  async #statusOf({ endpoint }: ServerProcess): Promise<StatusResponse | undefined> {
    const client = await connectWire(endpoint).catch(() => undefined);
    const status = client && (await this.status(client).catch(() => undefined));
    client?.close();
    return status;
  }

  async #connect(): Promise<void> {
    await Promise.all(this.members.map((member) => member.waitUntilHealthy(timeoutMs)));
    this.client = await connectWire(this.members[0]!.endpoint);
  }

  #spawn(
    at: number,
    how: { ports: readonly [number, number]; dataDir?: string; joins?: true },
  ): Promise<ServerProcess> {
    const { binary, root } = this.#options;
    const initial = this.#peerPorts.map((port, n) => `m${n}=http://127.0.0.1:${port}`).join(",");
    const flags = ["--name", `m${at}`, "--initial-cluster", initial, "--quota-backend-bytes", String(2 ** 40)];
    if (how.joins) flags.push("--initial-cluster-state", "existing");
    const dataDir = how.dataDir ?? mkdtempSync(join(root, "member-"));
    return ServerProcess.spawn({ binary, ports: how.ports, dataDir, flags });
  }
}

/** Returns the disk space of a data directory without its WAL. */
export async function storeBytesIn(dataDir: string): Promise<number> {
  const names = await readdir(join(dataDir, "member"), { recursive: true });
  const files = names.filter((name) => /(^snap\/db|\/data\.mdb)$/.test(name));
  return files.reduce((sum, name) => sum + statSync(join(dataDir, "member", name)).blocks * 512, 0);
}
