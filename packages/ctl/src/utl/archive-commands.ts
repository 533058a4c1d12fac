/**
 * `etcdutl snapshot list`, `verify` and `export`, and `restore` from a URL: the commands for the archive of a
 * continuous backup.
 */

import { defaultRevisionBump } from "@etcd-ts/server";
import type { Command } from "../cli/index.ts";
import { saveFile, singleFlag } from "../cli/index.ts";
import { type ArchivePoint, type ListedTimeline, type RestoreSettings, usageError } from "../ports/index.ts";
import {
  archiveFlags,
  describePoint,
  pointFlags,
  pointOf,
  readingArchive,
  requireUrl,
  scratchFlag,
  timeOf,
} from "./archive-source.ts";
import { timelineCommands } from "./timeline-commands.ts";
import type { UtlSession } from "./utl-session.ts";

const pointJson = (point: ArchivePoint) => ({ revision: point.revision, time: timeOf(point) });

const listCommand: Command<UtlSession> = {
  use: "list <url>",
  short: "Lists what can be restored from the archive of a continuous backup",
  long:
    "Lists the timelines of an archive, and the revisions and times " +
    "that can be restored from each of their snapshots.",
  example: "  etcdutl snapshot list s3://backups/production",
  flags: archiveFlags,
  async run(session) {
    requireUrl(session, "list");
    session.checkFormat();
    const timelines = await readingArchive(session, session.archives.list);
    const rows = timelines.flatMap(({ timeline, ranges }) =>
      ranges.map(({ checkpoint, end, segmentCount, endsInGap }) =>
        [timeline, checkpoint.revision, timeOf(checkpoint), end.revision, timeOf(end), segmentCount, endsInGap].map(
          String,
        ),
      ),
    );
    session.show({
      simple: () => timelines.flatMap(linesOf),
      json: () => JSON.stringify(timelines.map(jsonOf)),
      table: () => ({
        titles: ["timeline", "from revision", "from time", "to revision", "to time", "segments", "gap follows"],
        rows,
      }),
    });
  },
};

function linesOf(listed: ListedTimeline): string[] {
  const { timeline, parent, standing, ranges, reason, keyId, completeAtMs, uploader } = listed;
  const origin = parent === undefined ? "" : `, branched from ${parent.timeline} at revision ${parent.revision}`;
  const lines = ranges.flatMap(({ checkpoint, end, segmentCount, endsInGap }) => [
    `  snapshot at ${describePoint(checkpoint)}, ` +
      `${segmentCount} segment${segmentCount === 1 ? "" : "s"} up to ${describePoint(end)}\n`,
    ...(endsInGap ? ["  gap: the changes after that are missing\n"] : []),
  ]);
  return [
    `timeline ${timeline} (${standing})${origin}\n`,
    ...(lines.length > 0 ? lines : ["  no snapshot\n"]),
    "  complete until " +
      `${new Date(completeAtMs).toISOString()}${reason === undefined ? "" : `, origin: ${reason}`}` +
      `${keyId === undefined ? "" : `, key ${keyId}`}\n`,
    ...(uploader === undefined ? [] : [`  last uploaded from ${uploader}\n`]),
  ];
}

function jsonOf({ timeline, parent, standing, ranges, reason, keyId, completeAtMs, uploader }: ListedTimeline) {
  return {
    timeline,
    default: standing === "default",
    standing,
    reason,
    keyId,
    uploader,
    completeUntil: new Date(completeAtMs).toISOString(),
    parent: parent && { timeline: parent.timeline, revision: parent.revision },
    ranges: ranges.map(({ checkpoint, end, segmentCount, endsInGap }) => {
      return { from: pointJson(checkpoint), to: pointJson(end), segments: segmentCount, gapFollows: endsInGap };
    }),
  };
}

const verifyCommand: Command<UtlSession> = {
  use: "verify <url>",
  short: "Restores the archive of a continuous backup into a scratch folder and compares hashes",
  long: `Checks every snapshot and change of a timeline. The changes after each snapshot must lead to the hashes of the next one.
The exit code is 1 if any point of the timeline cannot be restored, or if it may be the wrong timeline.

The hash that it prints for the newest revision is that of "etcdctl endpoint hashkv --rev".`,
  flags: [...archiveFlags, scratchFlag],
  async run(session) {
    requireUrl(session, "verify");
    session.checkFormat();
    const scratchDir = session.flags.text("scratch-dir") || undefined;
    const verified = await readingArchive(session, (source) => session.archives.verify({ ...source, scratchDir }));
    const {
      timeline,
      oldest,
      newest,
      snapshotCount: snapshots,
      comparedCount: compared,
      hash,
      compactRevision,
    } = verified;
    const found = { timeline, snapshots, compared, hash, hashRevision: newest.revision, compactRevision };
    session.show({
      simple: () => [
        `verified timeline ${timeline} from ${describePoint(oldest)} to ${describePoint(newest)}\n`,
        `snapshots: ${snapshots}, compared with a replay: ${compared}\n`,
        `hash ${hash} at revision ${newest.revision}, compact revision ${compactRevision}\n`,
      ],
      json: () => JSON.stringify({ ...found, from: pointJson(oldest), to: pointJson(newest) }),
      table: () => ({
        titles: ["timeline", "snapshots", "compared", "hash", "hash revision", "compact revision"],
        rows: [Object.values(found).map(String)],
      }),
    });
  },
};

const exportCommand: Command<UtlSession> = {
  use: "export <url> <filename>",
  short: "Writes a point of a continuous backup as an ordinary etcd snapshot file",
  long: `Writes the file that "etcdctl snapshot save" would have written at that point, which Go's etcdutl restores too.

Like every etcd snapshot file, it is not encrypted.`,
  flags: [...archiveFlags, ...pointFlags, scratchFlag],
  async run(session) {
    const { shell, args, flags, archives } = session;
    const [, path] = args;
    if (path === undefined || args.length !== 2)
      throw usageError("snapshot export requires two arguments: the URL of the archive and a file name");

    const chosen = { ...pointOf(session), scratchDir: flags.text("scratch-dir") || undefined };
    const point = await readingArchive(session, (source) =>
      saveFile(shell, path, (file) => archives.export({ ...source, ...chosen }, (bytes) => file.write(bytes))),
    );
    shell.err(`exported ${describePoint(point)} of timeline ${point.timeline} to ${path}\n`);
  },
};

/** The subcommands of `etcdutl snapshot` that work only on the URL of an archive, not on a snapshot file. */
export const archiveCommands: readonly Command<UtlSession>[] = [
  listCommand,
  verifyCommand,
  exportCommand,
  ...timelineCommands,
];

/** The flags that `etcdutl snapshot restore` takes only with a URL. */
export const archiveRestoreFlags = [...pointFlags, ...archiveFlags].map(singleFlag);

/** Throws an ExitError if a restore from a file was given a flag that only an archive supports. */
export function refuseArchiveFlags({ flags }: UtlSession): void {
  const given = archiveRestoreFlags.find(({ name }) => flags.isSet(name));
  if (given !== undefined)
    throw usageError(`--${given.name} needs the URL of an archive, such as file:///var/backups/etcd, not a file name`);
}

/** Runs `etcdutl snapshot restore URL`. */
export async function restoreFromArchive(
  session: UtlSession,
  member: Omit<RestoreSettings, "revisionBump">,
): Promise<void> {
  const { flags, shell, archives } = session;
  const revisionBump = flags.isSet("bump-revision") ? Number(flags.integer("bump-revision")) : defaultRevisionBump;
  if (flags.isSet("mark-compacted") && flags.isOn("mark-compacted") !== revisionBump > 0) {
    throw usageError(
      "a bumped revision is always marked compacted: omit --mark-compacted, " +
        "and pass --bump-revision 0 to keep the history",
    );
  }

  const chosen = pointOf(session);
  const point = await readingArchive(session, (source) =>
    archives.restore({ ...source, ...chosen }, { ...member, revisionBump }),
  );
  shell.err(`restored ${describePoint(point)} of timeline ${point.timeline} to ${member.dataDir}\n`);
  if (revisionBump > 0 && member.raise === undefined)
    shell.err(`the cluster starts at revision ${point.revision + revisionBump}, which is marked compacted\n`);

  const names = new Set(member.initialCluster.split(",").map((one) => one.split("=")[0]));
  if (point.isAtEnd && chosen.toIndex === undefined && names.size > 1) {
    shell.err(
      "warning: all members must be restored to the same point. If the archive can still grow, " +
        `restore the others with --timeline ${point.timeline} --to-index ${point.index}\n`,
    );
  }
}
