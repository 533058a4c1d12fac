/**
 * Implements `etcdutl recover --keep backup`: replaces a member's data with the newest point of its continuous backup.
 * The restore goes to a scratch folder first, so a failure leaves the member as it was. The old data is set aside.
 */
import { NodeClock, NodeRandom } from "../../adapters/index.ts";
import { moveAside } from "../../features/joining/index.ts";
import { locationsOf, readSurvivor } from "../../features/recovery/index.ts";
import { memberPaths } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { restoreArchive } from "./archive-tools.ts";
import { whileStopped } from "./data-directory.ts";
import { type DirectoryRecovery, requestPortsFor } from "./recover-directory.ts";

/** The backup to restore. The locations default to those of the member's last start, and the timeline to the default one. */
export interface BackupChoice extends Pick<DirectoryRecovery, "timeoutMs" | "walDir" | "backupUrl"> {
  readonly keyFile?: string | undefined;
  readonly timeline?: string | undefined;
}

/** The same bump as that of `etcdutl snapshot restore`, so that clients notice the restore. */
const revisionBump = 1_000_000_000;

/** Makes a member that is stopped or waiting the only member of a restored cluster. Returns the lines for the operator. */
export function restoreInPlace(dataDir: string, choice: BackupChoice): Promise<string[]> {
  return whileStopped(dataDir, choice.timeoutMs, async (disk) => {
    const { walDir, backupUrl: url } = await locationsOf(disk, { ...choice, dataDir });
    if (url === undefined) throw new Error("this member has recorded no continuous backup: pass --backup-url");

    const survivor = await readSurvivor(requestPortsFor(dataDir), { dataDir, walDir }).catch(() => undefined);
    const self = survivor?.membership.member(survivor.memberId);
    if (!self?.name)
      throw new Error(`cannot read the member's name and URLs: move ${dataDir} away, and run etcdutl snapshot restore`);

    const scratch = { dataDir: memberPaths({ dataDir }).restoring, walDir: walDir && `${walDir}/restoring` };
    await removeScratch(disk, scratch);

    const lines: string[] = [];
    const { keyFile, timeline } = choice;
    const point = await restoreArchive(
      { url, keyFile, timeline, warn: (message) => lines.push(`Warning: ${message}`) },
      {
        ...scratch,
        name: self.name,
        advertisePeerUrls: self.peerUrls,
        initialCluster: self.peerUrls.map((peerUrl) => `${self.name}=${peerUrl}`).join(","),
        // The cluster ID must differ from that of the members which still have the old data.
        initialClusterToken: formatId(new NodeRandom().uint64()),
        revisionBump,
      },
    );

    const aside = await moveAside(disk, { dataDir, walDir }, `member-${Math.floor(new NodeClock().wallMs())}`);
    await install(disk, { scratch, dataDir, walDir });
    const restored = `Restored revision ${point.revision} (${new Date(point.timeMs).toISOString()}).`;
    return [...lines, `${restored} The old data is in ${aside}.`];
  });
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
