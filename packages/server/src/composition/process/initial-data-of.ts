/** Connects the first start of a member to the restore that its configuration asks for. */
import { openArchive, runProgram } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";
import type { InitialData } from "../../features/joining/index.ts";
import { BackupWatch } from "../../features/recovery/index.ts";
import { assert } from "../../lib/assert.ts";
import { silentLogger, unreadMetrics } from "../../ports/index.ts";
import type { OfflinePorts } from "../offline/offline-ports.ts";
import { planRestore, replaceData } from "../offline/restore-in-place.ts";

/** Returns the source in the chart's `restore.url`, or else that of `--bootstrap-from-backup`, if there is one. */
export function initialDataOf(
  config: ServerConfig,
  ports: FullMemberPorts,
  place?: { readonly openArchive?: typeof openArchive; readonly runProgram?: typeof runProgram },
): InitialData | undefined {
  const { openArchive: open = openArchive, runProgram: run = runProgram } = place ?? {};
  const { dataDir, walDir, name, advertisePeerUrls: peerUrls, restoreArgs } = config;
  const target = { dataDir, walDir, isFirstStart: true };

  // An operator has named this source, so it may be that of a running cluster.
  if (restoreArgs !== undefined) {
    const member = [
      `--name=${name}`,
      `--initial-advertise-peer-urls=${peerUrls[0]}`,
      `--initial-cluster=${name}=${peerUrls[0]}`,
    ];
    const build = (scratch: Pick<ServerConfig, "dataDir" | "walDir">) => {
      const directories = [`--data-dir=${scratch.dataDir}`, `--wal-dir=${scratch.walDir ?? ""}`];
      return run(["etcdutl", "snapshot", "restore", ...restoreArgs, ...member, ...directories]);
    };
    return {
      examine: async () => ({ kind: "restorable" }),
      restore: async () => void (await replaceData(ports, target, build)),
    };
  }

  // A replica starts empty, and loads its primary's backup while it runs.
  if (config.backup?.bootstraps !== true || ports.backup === undefined || ports.replicaSource !== undefined)
    return undefined;

  const watch = new BackupWatch(ports.clock, ports.backup.store);
  const choice = { ...target, name, peerUrls, backupUrl: config.backup.url, keyFile: config.backup.keyFile };
  const { disk, clock, random, openBackend } = ports;
  const tool: OfflinePorts = {
    disk,
    clock,
    random,
    openBackend,
    log: silentLogger,
    metrics: unreadMetrics,
    openArchive: (url, access) => open({ ...access, url }),
  };
  return {
    examine: () => watch.examine(),
    async restore() {
      const restore = await planRestore(tool, choice);
      assert(typeof restore !== "string", "a server knows its name, its peer URLs and its backup");
      ports.log.warn("restored the backup", { report: (await restore()).join(" ") });
    },
  };
}
