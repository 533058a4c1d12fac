/**
 * Implements `etcdutl recover --keep backup`: replaces a member's data with its continuous backup or a snapshot file.
 * The restore goes to a scratch folder first, so a failure leaves the member as it was. The old data is set aside.
 */

import {
  ArchiveError,
  chooseTimeline,
  earlierStateOf,
  findTimelines,
  listTimelines,
  type TimelineOverview,
  whyUndecided,
} from "../../features/backup/archive/index.ts";
import {
  locationsOf,
  moveAside,
  type RestorePlan,
  readFormerPeers,
  recordFormerPeers,
} from "../../features/joining/index.ts";
import {
  bumpNotice,
  type Locations,
  Replacement,
  readSurvivor,
  recordLocations,
  revisionBump,
} from "../../features/recovery/index.ts";
import { within } from "../../lib/wait.ts";
import { memberPaths, type RestoreOptions } from "../../member/index.ts";
import type { Disk } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { Wal } from "../../storage/wal/index.ts";
import { type ArchiveSource, restoreArchive, withArchive } from "./archive-tools.ts";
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
  "Warning: the last revision of this member is unknown. If the cluster was recovered or restored in the last few " +
  "hours, revisions can repeat: then restart all clients that watch or cache keys.";

const listingMsMax = 30_000;

interface Restoring extends BackupChoice {
  readonly dataDir: string;
  /** Whether the folder `member` has only the files of a first start, which are not worth setting aside. */
  readonly isFirstStart?: boolean;
}

/**
 * Returns the function that makes a member the only one of a restored cluster, or the condition that is not met. The
 * directory may be empty or corrupt. The caller has its lock.
 */
export async function planRestore(ports: OfflinePorts, choice: Restoring): Promise<RestorePlan> {
  const { disk, random } = ports;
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
    const source = url === undefined ? undefined : { ...choice, ports, url, keyFile };
    const timelines = source === undefined ? [] : await timelinesAt(source, { isNeeded: !restoreFile });
    const recovery = new Replacement({
      wallMs: ports.clock.wallMs(),
      peerUrls,
      survivor,
      timelines,
      isAutomatic: choice.isFirstStart,
    });
    const member = {
      name,
      advertisePeerUrls: peerUrls,
      initialCluster: peerUrls.map((peerUrl) => `${name}=${peerUrl}`).join(","),
      // The cluster ID must differ from that of the members which still have the old data.
      initialClusterToken: formatId(random.uint64()),
      revisionBump,
      recovery,
    };

    const lines: string[] = [];
    const oldData = await replaceData(ports, { ...choice, walDir }, async (scratch) => {
      if (restoreFile !== undefined) await restoreFile({ ...member, ...scratch });
      else if (source !== undefined) lines.push(...(await restoreTimeline(source, { ...member, ...scratch })));

      // The operator may repeat the command before the member has started, and recorded or asked these itself.
      await recordLocations(disk, scratch.dataDir, { walDir, backupUrl: url, keyFile, name, peerUrls });
      const unasked = await readFormerPeers(disk, dataDir);
      await recordFormerPeers(disk, scratch.dataDir, [...unasked, ...recovery.formerUrls]);
    });

    if (oldData !== undefined) lines.push(`The old data is in ${oldData}.`);
    return [
      ...lines,
      bumpNotice,
      ...(survivor === undefined && timelines.length === 0 ? [unknownRevisionWarning] : []),
    ];
  };
}

/**
 * Puts the data directory that `build` creates in the place of a member's data, and returns where the old data is, if
 * there was any. The caller has the lock.
 */
export async function replaceData(
  { disk, clock }: Pick<OfflinePorts, "disk" | "clock">,
  { dataDir, walDir, isFirstStart }: Directories & Pick<Restoring, "isFirstStart">,
  build: (scratch: Directories) => Promise<void>,
): Promise<string | undefined> {
  const paths = memberPaths({ dataDir, walDir });
  const scratch = { dataDir: paths.restoring, walDir: walDir && `${walDir}/restoring` };
  await removeScratch(disk, scratch);
  await build(scratch);

  // A separate WAL may have outlived the data directory, and is set aside together with the folder `member`.
  if (await Wal.exists(disk, paths.wal)) await disk.mkdir(paths.member);
  else if (isFirstStart === true) await disk.remove(paths.member);
  const label = `member-${Math.floor(clock.wallMs())}`;
  const oldData = (await disk.stat(paths.member)) && (await moveAside(disk, { dataDir, walDir }, label));

  await install(disk, { scratch, dataDir, walDir });
  return oldData;
}

/** Returns the timelines of a backup; none if it cannot be read, and is not needed. */
async function timelinesAt(
  source: ArchiveSource & { ports: OfflinePorts },
  { isNeeded }: { isNeeded: boolean },
): Promise<TimelineOverview[]> {
  const reading = withArchive({ ...source, keyFile: undefined }, findTimelines);
  return isNeeded ? reading : ((await within(source.ports.clock, listingMsMax, reading).catch(() => [])) ?? []);
}

/** Restores a point of the continuous backup, and returns the lines for the operator. */
async function restoreTimeline(source: ArchiveSource, member: RestoreOptions): Promise<string[]> {
  const lines: string[] = [];
  const warn = (message: string) => void lines.push(`Warning: ${message}`);
  const target = source.timeline === undefined ? await defaultTarget({ ...source, warn }, member) : {};
  const point = await restoreArchive({ ...source, ...target, warn }, member);

  return [...lines, `Restored revision ${point.revision} (${new Date(point.timeMs).toISOString()}).`];
}

/** Returns what to restore if no timeline is named. Throws an `ArchiveError` if an operator must choose one. */
function defaultTarget(
  source: ArchiveSource,
  member: RestoreOptions,
): Promise<Pick<ArchiveSource, "timeline" | "toIndex">> {
  return withArchive(source, async (store) => {
    const all = await listTimelines(store);
    const undecided = whyUndecided(all, { peerUrls: member.advertisePeerUrls });
    if (undecided !== undefined)
      throw new ArchiveError(`${undecided}. Then repeat this command, or add --timeline to it`);

    const chosen = chooseTimeline(all, undefined);
    const hasPoint = (source.toTimeMs ?? source.toRevision ?? source.toIndex) !== undefined;
    const earlier = hasPoint ? undefined : earlierStateOf(chosen, all);
    if (earlier === undefined) return {};

    source.warn?.(
      `timeline ${chosen.timeline.path} has no snapshot, so its writes cannot be restored. ` +
        `Using the point of timeline ${earlier.timeline} from which it began.`,
    );
    return earlier;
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
