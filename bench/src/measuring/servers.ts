/** Starts the two compared servers, etcd-ts and Go etcd, alone or as clusters, and reads their CPU time and memory. */
import { enableAuth, ProcessCluster, processFigures, ServerProcess } from "@etcd-ts/test";
import { benchUser, type Load } from "../generator/loads.ts";

/** The duration and the number of rounds of a measurement. */
export interface Effort {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  /** The length of the warm-up round, in which new servers JIT-compile and fill their caches. */
  readonly unmeasuredSeconds: number;
  readonly bigStoreKeys: number;
  readonly starts: number;
  readonly client: string;
}

/** The names of the compared servers: `ours` is etcd-ts, and `etcd` is Go etcd. A run may lack the binary of either. */
export const sides = ["ours", "etcd"] as const;
/** One of the two servers that are compared. */
export type Side = (typeof sides)[number];
/** The binaries of the available servers. */
export type Binaries = Partial<Record<Side, string>>;

/**
 * Running servers that are measured together: clients are spread over the endpoints, and CPU time and memory are
 * summed.
 */
export interface Target {
  /** The `host:port` on which each member serves clients. */
  readonly endpoints: readonly string[];
  readonly pids: readonly number[];
  /** The peer ports; absent for a standalone server. */
  readonly peerPorts?: readonly number[];
}

/** The flag that sets a quota large enough for the longest load. */
export const quotaFlag = `--quota-backend-bytes=${8 * 2 ** 30}`;
const startTimeoutMs = 120_000;

/** Starts a server for measuring, on a fresh directory unless one is given. */
export function startServer(binary: string, where: { dataDir?: string } = {}): Promise<ServerProcess> {
  return ServerProcess.start({ binary, flags: [quotaFlag], startTimeoutMs, ...where });
}

/** The fields of a load that configure the cluster it runs against. */
export type ClusterWanted = Pick<Load, "members" | "flags" | "isSecure" | "hasAuth">;

/**
 * Starts the cluster that a load needs. The leader comes first in `members`, so a load with one connection always
 * writes to it.
 */
export async function startCluster(binary: string, load: ClusterWanted): Promise<ProcessCluster> {
  const { members: count = 1, flags = [], isSecure = false } = load;
  const cluster = await ProcessCluster.start(count, { binary, isSecure, startTimeoutMs, flags: [quotaFlag, ...flags] });

  try {
    if (count > 1) cluster.members.unshift(...cluster.members.splice(await indexOfLeader(cluster.processes), 1));
    if (load.hasAuth) await enableAuth(cluster, benchUser.password);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** Returns the addresses and process IDs by which a server or a cluster is measured. */
export function targetOf(servers: ServerProcess | ProcessCluster): Target {
  if (servers instanceof ServerProcess) return { endpoints: [servers.endpoint], pids: [servers.pid] };

  const { processes } = servers;
  return {
    endpoints: processes.map(({ endpoint }) => endpoint),
    pids: processes.map(({ pid }) => pid),
    peerPorts: processes.map(({ ports }) => ports[1]),
  };
}

/** Returns the CPU time of all members so far, in microseconds. */
export function cpuUsOf({ processes }: ProcessCluster): number {
  return processes.reduce((sum, { pid }) => sum + processFigures(pid).cpuUs, 0);
}

/** Returns the mean anonymous memory of a member, in megabytes. */
export function anonymousMbOf({ processes }: ProcessCluster): number {
  return processes.reduce((sum, { pid }) => sum + processFigures(pid).ownBytes, 0) / processes.length / 1e6;
}

/**
 * Returns the index of the leader, and rejects if there is none. It reads `/metrics`, to avoid warming up a new
 * server's gRPC code.
 */
export async function indexOfLeader(members: readonly ServerProcess[]): Promise<number> {
  const pages = members.map(async ({ endpoint }) => (await fetch(`http://${endpoint}/metrics`)).text());
  const index = (await Promise.all(pages)).findIndex((page) => /^etcd_server_is_leader 1$/m.test(page));
  if (index < 0) throw new Error("no member reports that it is the leader");
  return index;
}
