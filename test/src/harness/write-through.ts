/** One failover under load, shared by the cluster tests and `npm run bench -- failover`. */
import { CountedWriters, type WriteCounts } from "./counted-writers.ts";
import { eventually } from "./eventually.ts";
import type { ClusterMember, ProcessCluster } from "./process-cluster.ts";

const writersPerMember = 4;
/** Timeout of each put. It equals the default command timeout of etcdctl. */
const deadlineMs = 5_000;

/** A signal, and the member that gets it. */
export interface MemberFault {
  readonly victim: ClusterMember;
  readonly signal: "SIGKILL" | "SIGSTOP" | "SIGTERM";
}

/** Signals a member while clients write to all others, brings it back, and returns the outcome of the writes. */
export async function writeThrough(cluster: ProcessCluster, { victim, signal }: MemberFault): Promise<WriteCounts> {
  const clients = cluster.members.filter((member) => member !== victim).map(({ client }) => client);
  for (const client of clients)
    await eventually("the client is connected", () => client.call("Maintenance.Status", {}));

  const puts = clients.map((client) => (key: string) => client.call("KV.Put", { key: Buffer.from(key) }, deadlineMs));
  const writers = new CountedWriters(Array.from({ length: writersPerMember }, () => puts).flat());
  try {
    await writers.expectProgress();
    const exited = victim.process!.kill(signal);
    if (signal !== "SIGSTOP") await exited;
    await writers.expectProgress();

    // A resumed leader reads stale forwarded proposals from its sockets, so duplicates are counted only after it is back.
    if (signal === "SIGSTOP") void victim.process!.kill("SIGCONT");
    else await cluster.run(victim);
    await writers.expectProgress();
  } finally {
    await writers.stop();
  }
  return writers.count(victim.client);
}
