/** Exports a local data directory for migration back to the Go etcd. */
import { LmdbBackend, NodeClock } from "../../adapters/index.ts";
import { type ExportedStore, type ExportOptions, exportStore, memberPaths } from "../../member/index.ts";
import { silentLogger } from "../../ports/index.ts";
import { unreadMetrics, whileStopped } from "./data-directory.ts";

/**
 * Converts the data directory of a stopped member for the Go etcd release that matches the cluster version; see
 * `exportStore`. Rejects if the member is still running after `timeoutMs`; 0 waits forever.
 */
export function exportDirectory(options: ExportOptions, timeoutMs: number): Promise<ExportedStore> {
  return whileStopped(options.dataDir, timeoutMs, async (disk) => {
    const backend = LmdbBackend.open(memberPaths(options).store);
    try {
      const ports = { clock: new NodeClock(), disk, log: silentLogger, metrics: unreadMetrics };
      return await exportStore(ports, { options, backend });
    } finally {
      await backend.close();
    }
  });
}
