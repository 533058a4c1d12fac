/**
 * Runs `etcd grpc-proxy start` as a child process, on a free port.
 */
import {
  bin,
  type ClusterMember,
  type EtcdClient,
  eventually,
  freePorts,
  type ProcessCluster,
  Program,
} from "../../harness/index.ts";

/** A proxy that was started and serves. */
export interface ProxyProcess {
  /** Host and port for clients. */
  readonly endpoint: string;
  readonly program: Program;
  /** Shuts the proxy down gracefully; resolves to its exit code. */
  stop(): Promise<number | null>;
}

/** Starts a proxy and resolves when it serves. Rejects with its output if it exits first. */
export async function startProxy(flags: readonly string[]): Promise<ProxyProcess> {
  const [port = 0] = await freePorts(1);
  const endpoint = `127.0.0.1:${port}`;
  const args = [
    bin("etcd"),
    "grpc-proxy",
    "start",
    "--listen-addr",
    endpoint,
    "--advertise-client-url",
    endpoint,
    ...flags,
  ];
  const proxy = new Program([process.execPath, ...args]);
  await proxy.until("started gRPC proxy", () => proxy.stderr.includes("started gRPC proxy") || undefined);
  return { endpoint, program: proxy, stop: async () => (await proxy.kill("SIGTERM")).code };
}

/** Returns the member that a proxy uses at the moment. `client` is connected to the proxy. */
export async function memberBehind(client: EtcdClient, { members }: ProcessCluster): Promise<ClusterMember> {
  const idOf = async (asked: EtcdClient): Promise<string> =>
    (await eventually("a member reports its ID", () => asked.call("Maintenance.Status", {}))).header.memberId;

  const ids = await Promise.all(members.map((member) => idOf(member.client)));
  return members[ids.indexOf(await idOf(client))]!;
}
