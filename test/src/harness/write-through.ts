/** Runs one failover under write load. The cluster tests and `npm run bench -- failover` both use it. */
import { CountedWriters, type WriteCounts } from "./counted-writers.ts";
import { eventually } from "./eventually.ts";
import type { ClusterMember, ProcessCluster } from "./process-cluster.ts";

const writersPerMember = 4;
/** Timeout of each put. It equals the default command timeout of etcdctl. */
const deadlineMs = 5_000;

/** A fault to inject: a signal, and the member that receives it. */
export interface MemberFault {
  readonly victim: ClusterMember;
  readonly signal: "SIGKILL" | "SIGSTOP" | "SIGTERM";
}

/**
 * Sends a signal to a member while clients write to all other members. Then resumes or restarts that member, and
 * returns the outcome of the writes.
 */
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

    // A resumed leader reads stale forwarded proposals from its sockets, which could apply a write twice. So bring the
    // victim back before duplicates are counted.
    if (signal === "SIGSTOP") void victim.process!.kill("SIGCONT");
    else await cluster.run(victim);
    await writers.expectProgress();
  } finally {
    await writers.stop();
  }
  return writers.count(victim.client);
}
