/** Connects a replica cluster to its primary's archive. */
import { openArchive } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";

/**
 * Returns a lazy opener for the `--replica-of` archive, if set. A promoted cluster never calls it, and needs neither
 * archive nor key.
 */
export function replicaSourceOf(
  { replica }: Pick<ServerConfig, "replica">,
  open = openArchive,
): FullMemberPorts["replicaSource"] {
  return replica && { timeline: replica.timeline, open: () => open(replica) };
}
