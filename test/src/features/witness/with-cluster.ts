/** Runs a cluster of real processes for one scenario, and checks the status of its witness. */

import { type ClusterMember, type ClusterOptions, ProcessCluster } from "../../harness/index.ts";
import { printed } from "../backup/index.ts";

/**
 * Runs a scenario on a new cluster, and removes the cluster. If the scenario fails, prints the end of each member's
 * log.
 */
export async function withCluster(
  { count = 2, flags = [], ...options }: ClusterOptions & { readonly count?: number },
  scenario: (cluster: ProcessCluster) => Promise<void>,
): Promise<void> {
  const cluster = await ProcessCluster.start(count, { ...options, flags: ["--log-level", "info", ...flags] });
  try {
    await scenario(cluster);
  } catch (error) {
    console.error(cluster.logs);
    throw error;
  } finally {
    await cluster.stop();
  }
}

/** Waits until the output of `etcdctl witness status` on a member matches `pattern`. */
export function expectStatus(member: ClusterMember, pattern: RegExp): Promise<void> {
  return printed(member.endpoint, "witness status", pattern);
}
