/**
 * Implements `etcdutl recover --keep backup`: replaces a member's data with the newest point of its continuous backup.
 * The restore goes to a scratch folder first, so a failure leaves the member as it was. The old data is set aside.
 */

import { moveAside, recordFormerPeers } from "../../features/joining/index.ts";
import { type Locations, locationsOf, readSurvivor } from "../../features/recovery/index.ts";
import { memberPaths } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { restoreArchive } from "./archive-tools.ts";
import { setArchiveDefault } from "./archive-upkeep.ts";
import type { OfflinePorts } from "./offline-ports.ts";

/**
 * The backup to restore. The locations default to those of the member's last start, and the timeline to the default
 * one.
 */
export interface BackupChoice extends Locations {
  readonly timeline?: string | undefined;
}

/** The same bump as that of `etcdutl snapshot restore`, so that clients notice the restore. */
const revisionBump = 1_000_000_000;

/**
 * Makes a member the only one of a restored cluster, and returns the lines for the operator. The caller has the lock.
 */
export async function restoreInPlace(
  ports: OfflinePorts,
  choice: BackupChoice & { readonly dataDir: string },
): Promise<string[]> {
  const { disk, clock, random } = ports;
  const { dataDir, timeline } = choice;
  const { walDir, backupUrl: url, keyFile } = await locationsOf(disk, choice);

  const survivor = await readSurvivor(ports, { dataDir, walDir }).catch(() => undefined);
  const self = survivor?.membership.member(survivor.memberId);
  if (survivor === undefined || !self?.name)
    throw new Error(
      `cannot read the member's name and URLs: move ${dataDir} away, and run etcdutl snapshot restore BACKUP-URL ` +
        "with its --data-dir, --name, --initial-advertise-peer-urls and --initial-cluster (docs/backup.md)",
    );
  if (url === undefined) throw new Error("this member has recorded no continuous backup: pass --backup-url");

  const scratch = { dataDir: memberPaths({ dataDir }).restoring, walDir: walDir && `${walDir}/restoring` };
  await removeScratch(disk, scratch);

  const lines: string[] = [];
  const warn = (message: string) => void lines.push(`Warning: ${message}`);
  const point = await restoreArchive(
    { ports, url, keyFile, timeline, warn },
    {
      ...scratch,
      name: self.name,
      advertisePeerUrls: self.peerUrls,
      initialCluster: self.peerUrls.map((peerUrl) => `${self.name}=${peerUrl}`).join(","),
      // The cluster ID must differ from that of the members which still have the old data.
      initialClusterToken: formatId(random.uint64()),
      revisionBump,
    },
  );

  await recordFormerPeers(disk, scratch.dataDir, survivor);

  // The restored cluster replaces only the timeline that it continues, so that one must first replace all others.
  if (timeline !== undefined)
    await setArchiveDefault({ ports, url, timeline }).catch(({ message }: Error) =>
      warn(`cannot make timeline ${timeline} the backup's default (${message}). Run etcdctl doctor later`),
    );

  const aside = await moveAside(disk, { dataDir, walDir }, `member-${Math.floor(clock.wallMs())}`);
  await install(disk, { scratch, dataDir, walDir });
  const restored = `Restored revision ${point.revision} (${new Date(point.timeMs).toISOString()}).`;
  const bump = `Revisions continue ${revisionBump} higher, so that clients notice the restore.`;
  return [...lines, `${restored} ${bump} The old data is in ${aside}.`];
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
