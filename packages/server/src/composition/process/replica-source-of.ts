/** Connects a replica cluster to its primary's archive. */
import { openArchive } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";

/** Returns undefined without `--replica-of`. Nothing is opened yet, so a promoted cluster starts without the archive or its key. */
export function replicaSourceOf({ replica }: Pick<ServerConfig, "replica">): FullMemberPorts["replicaSource"] {
  return replica && { timeline: replica.timeline, open: () => openArchive(replica) };
}
