/**
 * Releases before 2.0 store their machine list, and 0.4 also the cluster configuration, in hidden keys that clients
 * read. A member that emulates such a release registers itself there at startup, before it serves clients.
 */
import type { Request } from "@etcd-ts/proto";
import { recordFirstClusterConfig } from "../../api/legacy/index.ts";
import { isLegacy, type ServerConfig } from "../../config/index.ts";
import type { FullMember } from "../../features/index.ts";
import { waitMs } from "../../lib/wait.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import { clusterConfigPath, machinesPath, recordMachine, type V2Result } from "../../state/v2/index.ts";

const retryMs = 100;

interface RecordingParts {
  readonly config: Pick<ServerConfig, "compat" | "listenClientUrls" | "legacyCluster">;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Registers this member in the format of the newest pre-2.0 release it emulates, and for 0.4 writes the initial cluster
 * configuration. Resolves when both are written or rejected, or the member stops, and immediately if it emulates no
 * such release.
 */
export async function recordLegacyMachine(member: FullMember, { config, ...ports }: RecordingParts): Promise<void> {
  const { compat, listenClientUrls, legacyCluster } = config;
  const dialects = [compat, ...listenClientUrls.map((url) => url.dialect)].filter(isLegacy).toSorted();
  const dialect = dialects.at(-1);
  if (dialect === undefined) return;
  const { name, advertisePeerUrls, advertiseClientUrls } = member.options;
  const peerUrl = advertisePeerUrls[0] ?? "";
  const clientUrl = advertiseClientUrls[0] ?? "";
  const machine = recordMachine({ dialect, name, peerUrl, clientUrl });
  const isRecorded = () => member.v2.peek(`${machinesPath}/${name}`)?.value === machine.val;
  await write(member, { request: machine, isThere: isRecorded, ...ports });
  if (dialect !== "0.4") return;
  const { activeSize, removeDelayMs, syncIntervalMs } = legacyCluster;
  const cluster = { activeSize, removeDelay: removeDelayMs / 1_000, syncInterval: syncIntervalMs / 1_000 };
  const isConfigured = () => member.v2.peek(clusterConfigPath)?.value !== undefined;
  await write(member, { request: recordFirstClusterConfig(cluster), isThere: isConfigured, ...ports });
}

/**
 * Retries the write while the cluster is unavailable. If the v2 store rejects it because clients changed the tree, logs
 * that and gives up.
 */
async function write(
  member: FullMember,
  { request, isThere, clock, log }: { request: Request; isThere: () => boolean; clock: Clock; log: Logger },
): Promise<void> {
  while (!isThere() && member.failure === undefined && !member.stopping) {
    const outcome = await new Promise<V2Result | "failed">((resolve) => {
      member.proposeV2(request, (error, result) => resolve(error === undefined ? (result ?? {}) : "failed"));
    });
    if (outcome === "failed") await waitMs(clock, retryMs);
    else {
      const { failure } = outcome;
      if (failure !== undefined)
        log.warn("failed to write this member's pre-2.0 machine record to the v2 store", {
          path: request.path,
          "error-code": failure.code,
          cause: failure.cause,
        });
      return;
    }
  }
}
