/** Connects the first start of a member to the restore that its configuration asks for. */
import { openArchive, runProgram } from "../../adapters/index.ts";
import type { ServerConfig } from "../../config/index.ts";
import type { FullMemberPorts } from "../../features/index.ts";
import type { InitialData } from "../../features/joining/index.ts";
import { BackupWatch, type EmptyStartSource, requestBump } from "../../features/recovery/index.ts";
import { assert } from "../../lib/assert.ts";
import { silentLogger, unreadMetrics } from "../../ports/index.ts";
import type { OfflinePorts } from "../offline/offline-ports.ts";
import { planRestore, replaceData } from "../offline/restore-in-place.ts";

/** The member that restores, and the ways in which it reaches an archive and `etcdutl`. */
interface Restorer {
  readonly config: ServerConfig;
  readonly ports: FullMemberPorts;
  readonly open: typeof openArchive;
  readonly run: typeof runProgram;
}

/**
 * Returns the data of an empty start, if the configuration names any. With `--bootstrap-from-backup`, every source
 * passes the gate in `BackupWatch`.
 */
export function initialDataOf(
  config: ServerConfig,
  ports: FullMemberPorts,
  place?: { readonly openArchive?: typeof openArchive; readonly runProgram?: typeof runProgram },
): InitialData | undefined {
  const restorer = { config, ports, open: place?.openArchive ?? openArchive, run: place?.runProgram ?? runProgram };
  if (config.backup?.bootstraps !== true || ports.backup === undefined) {
    if (config.restoreArgs === undefined) return undefined;
    return { examine: async () => ({ kind: "restorable" }), restore: () => restoreNamed(restorer, {}) };
  }

  const source = sourceOf(config, ports);
  const watch = new BackupWatch(ports.clock, ports.backup, source);
  return {
    examine: (peerUrls) => watch.examine(peerUrls),
    // A replica starts empty beside a backup with data.
    ...(source.kind !== "primary" && { readEnd: () => watch.readEnd() }),
    restore() {
      const { allowed } = watch;
      return allowed.from === "backup" ? restoreBackup(restorer) : restoreNamed(restorer, allowed);
    },
  };
}

function sourceOf({ backup, restoreArgs = [] }: ServerConfig, ports: FullMemberPorts): EmptyStartSource {
  const namedRestore = ports.backup?.namedRestore;
  if (namedRestore === undefined)
    return ports.replicaSource === undefined ? { kind: "backup" } : { ...ports.replicaSource, kind: "primary" };

  const namesPoint = restoreArgs.some((word) => /^--(timeline|to-)/.test(word));
  return { kind: "named", digest: namedRestore.digest, isOwnBackup: restoreArgs[0] === backup?.url && !namesPoint };
}

/**
 * Restores the chart's `restore.url`, and raises the revision above the cluster's own backup too. A `--bump-revision`
 * among the arguments takes the place of that raise, unless the restore is a repetition.
 */
async function restoreNamed(
  { config, ports, run }: Restorer,
  { knownRevision = 0, isRepeated = false },
): Promise<void> {
  const { dataDir, walDir, name, advertisePeerUrls: peerUrls, restoreArgs = [] } = config;
  const raises = isRepeated || !restoreArgs.some((word) => word.startsWith("--bump-revision"));
  const flags = [
    `--name=${name}`,
    `--initial-advertise-peer-urls=${peerUrls[0]}`,
    `--initial-cluster=${name}=${peerUrls[0]}`,
  ];

  await replaceData(ports, { dataDir, walDir, isFirstStart: true }, async (scratch) => {
    const directories = [`--data-dir=${scratch.dataDir}`, `--wal-dir=${scratch.walDir ?? ""}`];
    await run(["etcdutl", "snapshot", "restore", ...restoreArgs, ...flags, ...directories]);
    if (raises) await requestBump(ports.disk, scratch.dataDir, { knownRevision });
  });

  const namedRestore = ports.backup?.namedRestore;
  if (namedRestore !== undefined) namedRestore.isUsed = true;
}

/** Restores the cluster's own backup, as `etcdutl recover --keep backup` does. */
async function restoreBackup({ config, ports, open }: Restorer): Promise<void> {
  const { dataDir, walDir, name, advertisePeerUrls: peerUrls, backup } = config;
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

  const locations = { dataDir, walDir, name, peerUrls, backupUrl: backup?.url, keyFile: backup?.keyFile };
  const restore = await planRestore(tool, { ...locations, isFirstStart: true });
  assert(typeof restore !== "string", "a server knows its name, its peer URLs and its backup");
  ports.log.warn("restored the backup", { report: (await restore()).join(" ") });
}
