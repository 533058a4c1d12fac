/**
 * Implements `etcdutl recover --keep backup`: replaces a member's data with its continuous backup or a snapshot file.
 * The restore goes to a scratch folder first, so a failure leaves the member as it was. The old data is set aside.
 */

import { moveAside, type RestorePlan, recordFormerPeers } from "../../features/joining/index.ts";
import {
  bumpNotice,
  type Locations,
  locationsOf,
  readSurvivor,
  recordLocations,
  revisionBump,
} from "../../features/recovery/index.ts";
import { memberPaths, type RestoreOptions } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { type ArchiveSource, restoreArchive } from "./archive-tools.ts";
import { setArchiveDefault } from "./archive-upkeep.ts";
import type { OfflinePorts } from "./offline-ports.ts";

/**
 * The backup to restore. The locations default to those of the member's last start, the timeline to the default one,
 * and the point to the newest.
 */
export interface BackupChoice
  extends Locations,
    Pick<ArchiveSource, "timeline" | "toTimeMs" | "toRevision" | "toIndex"> {
  /** Restores a snapshot file, to use instead of the continuous backup. */
  readonly restoreFile?: ((member: RestoreOptions) => Promise<void>) | undefined;
}

const unknownRevisionWarning =
  "Warning: the last revision of this member is unknown. If the cluster was recovered or restored after this " +
  "snapshot was saved, revisions can repeat: then restart all clients that watch or cache keys.";

type Restoring = BackupChoice & { readonly dataDir: string };

/**
 * Returns the function that makes a member the only one of a restored cluster, or the condition that is not met. The
 * directory may be empty or corrupt. The caller has its lock.
 */
export async function planRestore(ports: OfflinePorts, choice: Restoring): Promise<RestorePlan> {
  const { disk, clock, random } = ports;
  const { dataDir, restoreFile } = choice;
  const { walDir, backupUrl: url, keyFile, ...known } = await locationsOf(disk, choice);

  const survivor = await readSurvivor(ports, { dataDir, walDir }).catch(() => undefined);
  const self = survivor?.membership.member(survivor.memberId);
  const { name = self?.name, peerUrls = self?.peerUrls } = known;
  if (url === undefined && restoreFile === undefined)
    return "you name the backup with --backup-url or --snapshot, or pass the member's --config-file";
  if (!name || peerUrls === undefined)
    return "you pass the member's --config-file, or its --name and --initial-advertise-peer-urls";

  return async () => {
    const scratch = { dataDir: memberPaths({ dataDir }).restoring, walDir: walDir && `${walDir}/restoring` };
    const member = {
      ...scratch,
      name,
      advertisePeerUrls: peerUrls,
      initialCluster: peerUrls.map((peerUrl) => `${name}=${peerUrl}`).join(","),
      // The cluster ID must differ from that of the members which still have the old data.
      initialClusterToken: formatId(random.uint64()),
      revisionBump,
      seenRevision: survivor?.revision ?? 0,
    };

    await removeScratch(disk, scratch);
    await restoreFile?.(member);
    const lines =
      restoreFile || url === undefined ? [] : await restoreTimeline({ ...choice, ports, url, keyFile }, member);

    // The operator may repeat the command before the member has started and recorded these itself.
    await recordLocations(disk, scratch.dataDir, { walDir, backupUrl: url, keyFile, name, peerUrls });
    if (survivor !== undefined) await recordFormerPeers(disk, scratch.dataDir, survivor);

    // A separate WAL may have outlived the data directory, and is set aside together with the folder `member`.
    const paths = memberPaths({ dataDir, walDir });
    if (await Wal.exists(disk, paths.wal)) await disk.mkdir(paths.member);
    if ((await disk.stat(paths.member)) !== undefined)
      lines.push(
        `The old data is in ${await moveAside(disk, { dataDir, walDir }, `member-${Math.floor(clock.wallMs())}`)}.`,
      );

    await install(disk, { scratch, dataDir, walDir });
    return [...lines, bumpNotice, ...(restoreFile && survivor === undefined ? [unknownRevisionWarning] : [])];
  };
}

/** Restores a point of the continuous backup, and returns the lines for the operator. */
async function restoreTimeline(source: ArchiveSource, member: RestoreOptions): Promise<string[]> {
  const { timeline } = source;
  const lines: string[] = [];
  const warn = (message: string) => void lines.push(`Warning: ${message}`);
  const point = await restoreArchive({ ...source, warn }, member);

  // The restored cluster replaces only the timeline that it continues, so that one must first replace all others.
  if (timeline !== undefined)
    await setArchiveDefault({ ...source, timeline }).catch(({ message }: Error) =>
      warn(`cannot make timeline ${timeline} the backup's default (${message}). Run etcdctl doctor later`),
    );

  return [...lines, `Restored revision ${point.revision} (${new Date(point.timeMs).toISOString()}).`];
}

interface Directories {
  readonly dataDir: string;
  readonly walDir: string | undefined;
}

/** Moves the restored files into place. The folder `member` goes last, because it makes the directory a member's. */
async function install(disk: Disk, { scratch, dataDir, walDir }: Directories & { scratch: Directories }) {
  if (scratch.walDir !== undefined && walDir !== undefined) {
    for (const name of await disk.readdir(scratch.walDir))
      await disk.rename(`${scratch.walDir}/${name}`, `${walDir}/${name}`);
    await disk.syncDirectory(walDir);
  }

  await disk.rename(memberPaths(scratch).member, memberPaths({ dataDir }).member);
  await disk.syncDirectory(dataDir);
  await removeScratch(disk, scratch);
}

async function removeScratch(disk: Disk, { dataDir, walDir }: Directories): Promise<void> {
  await disk.remove(dataDir);
  if (walDir !== undefined) await disk.remove(walDir);
}
