/** The servers that are compared: journal servers or kine on a new database, or a Raft cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, type PostgresProcess, Program, processFigures, startJournalServer } from "@etcd-ts/test";
import type { LoadClient } from "../../generator/load-client.ts";
import { connectWire } from "../../generator/wire-client.ts";
import { startCluster } from "../../measuring/servers.ts";

const startTimeoutMs = 120_000;
/** The flag that sets a quota large enough for every load. */
export const quota = `--quota-backend-bytes=${8 * 2 ** 30}`;

/** One running server of any of the compared kinds. */
export interface Server {
  readonly endpoint: string;
  readonly pid: number;
  stop(): Promise<unknown>;
}

/** Starts one more server on a database. */
export type StartServer = (url: string) => Promise<Server>;

/** Returns a function that starts journal servers with these flags. */
export function journalServers(binary: string, flags: readonly string[] = []): StartServer {
  return (url) => startJournalServer({ binary, url, startTimeoutMs, flags: [quota, ...flags] });
}

/**
 * Returns a function that starts kine. Unlike by default, it serves no metrics and keeps up to 100 idle database
 * connections open.
 */
export function kineServers(binary: string): StartServer {
  return async (url) => {
    const endpoint = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = [`--endpoint=${url}?sslmode=disable`, `--listen-address=${endpoint}`, "--metrics-bind-address=0"];
    const kine = new Program([binary, ...flags, "--datastore-max-idle-connections=100"], { outputLengthMax: 4_096 });
    for (const deadlineMs = performance.now() + startTimeoutMs; !(await serves(endpoint)); await sleep(50)) {
      if (!kine.alive || performance.now() > deadlineMs) throw new Error(`${binary} did not start: ${kine.output}`);
    }
    return { endpoint, pid: kine.pid, stop: () => kine.kill() };
  };
}

async function serves(endpoint: string): Promise<boolean> {
  const client = await connectWire(endpoint).catch(() => undefined);
  client?.close();
  return client !== undefined;
}

/**
 * A group of running servers that serve the same data, with one client connection to each, as kube-apiserver would
 * have.
 */
export class Deployment {
  readonly servers: Server[] = [];
  readonly clients: LoadClient[] = [];
  /** The name of the PostgreSQL database; empty for a Raft cluster. */
  readonly database: string;
  readonly #cleanUp: () => Promise<unknown>;

  private constructor(database: string, cleanUp: () => Promise<unknown>) {
    this.database = database;
    this.#cleanUp = cleanUp;
  }

  /** Returns a deployment without servers on a new database, which `stop` drops. */
  static async onDatabase(postgres: PostgresProcess): Promise<Deployment> {
    const database = await postgres.createDatabase();
    // Flush the previous deployment's dirty pages, so that they do not slow this one down.
    await postgres.query("CHECKPOINT");
    return new Deployment(database, () => postgres.query(`DROP DATABASE ${database} WITH (FORCE)`));
  }

  /** Bootstraps a Raft cluster. Its first server is the leader. */
  static async onRaft(binary: string, members: number, flags: readonly string[] = []): Promise<Deployment> {
    const cluster = await startCluster(binary, { members, flags });
    const deployment = new Deployment("", () => cluster.stop());
    for (const server of cluster.processes) await deployment.add(server);
    return deployment;
  }

  /** CPU time of all servers so far, in microseconds. */
  get cpuUs(): number {
    return this.servers.reduce((sum, { pid }) => sum + processFigures(pid).cpuUs, 0);
  }

  /** Adds a running server to the deployment and connects to it. `stop` will stop the server. */
  async add(server: Server): Promise<void> {
    this.servers.push(server);
    this.clients.push(await connectWire(server.endpoint, { isGoLike: true }));
  }

  /** Disconnects from the oldest server and stops it. */
  async removeFirst(): Promise<void> {
    this.clients.shift()?.close();
    await this.servers.shift()?.stop();
  }

  /** Returns the sum of a metric over all servers. */
  async metric(name: string): Promise<number> {
    const pages = this.servers.map(async ({ endpoint }) => (await fetch(`http://${endpoint}/metrics`)).text());
    const line = new RegExp(`^${name} (.*)$`, "m");
    return (await Promise.all(pages)).reduce((sum, page) => sum + Number(line.exec(page)?.[1]), 0);
  }

  async stop(): Promise<void> {
    for (const client of this.clients) client.close();
    await Promise.all(this.servers.map((server) => server.stop()));
    await this.#cleanUp();
  }
}
