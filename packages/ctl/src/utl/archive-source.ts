/** The flags that select an archive and a point in it, shared by the `etcdutl snapshot` commands. */
import { type Flag, numberFlag, onlyArgument, textFlag } from "../cli/index.ts";
import { type ArchivePoint, type ArchiveSource, commandError, ExitError, usageError } from "../ports/index.ts";
import { parseTime } from "../text/index.ts";
import { ProgressLine } from "../v3/index.ts";
import type { UtlSession } from "./utl-session.ts";

/** The flags needed to read an archive: its encryption key and the timeline. */
export const archiveFlags: readonly Flag[] = [
  textFlag("backup-key-file", "Path to the key of an encrypted archive"),
  textFlag("timeline", "Timeline of the archive, as shown by snapshot list (default: the current one)"),
];

/** The flags that select the restore point in an archive: by revision, time or log index. */
export const pointFlags: readonly Flag[] = [
  numberFlag("to-revision", "Revision to restore from the archive (default: the newest)"),
  textFlag("to-time", "Time to restore from the archive, in RFC 3339 format: 2026-01-31T09:30:00Z"),
  numberFlag("to-index", "Log index to restore from the archive, as printed by the restore of another member"),
];

/** The `--scratch-dir` flag, for commands that restore an archive into a temporary store. */
export const scratchFlag: Flag = textFlag(
  "scratch-dir",
  "Folder for the temporary store, which is as large as a member's (default: the system's temporary folder)",
);

/** Returns the restore point that `pointFlags` select. Throws an ExitError if the flags are invalid. */
export function pointOf({ flags }: UtlSession): Pick<ArchiveSource, "toRevision" | "toTimeMs" | "toIndex"> {
  const [given, other] = pointFlags.map(({ name }) => name).filter((name) => flags.isSet(name));
  if (other !== undefined) throw usageError(`--${given} and --${other} cannot be used together`);
  if (given === undefined) return {};
  if (given === "to-time") return { toTimeMs: timeFlag(flags.text(given)) };

  if (given === "to-index") {
    const toIndex = Number(flags.integer(given));
    if (toIndex < 0) throw usageError("--to-index must not be negative");
    return { toIndex };
  }

  const toRevision = Number(flags.integer("to-revision"));
  if (toRevision < 1) throw usageError("--to-revision must be at least 1; omit it to restore the newest revision");
  return { toRevision };
}

function timeFlag(text: string): number {
  const timeMs = parseTime(text);
  if (timeMs !== undefined) return timeMs;
  throw usageError(
    `invalid --to-time ${JSON.stringify(text)}: use RFC 3339 with a time zone, such as 2026-01-31T09:30:00Z`,
  );
}

/**
 * Runs `read` on the archive in the first argument, with a progress bar on a terminal. Rethrows any failure as an
 * ExitError.
 */
export async function readingArchive<Result>(
  session: UtlSession,
  read: (source: ArchiveSource) => Promise<Result>,
): Promise<Result> {
  const { shell, flags, args } = session;
  const lines = {
    snapshot: new ProgressLine(shell, { title: "loading snapshot", isBytes: true }),
    changes: new ProgressLine(shell, { title: "replaying changes" }),
  };
  const clear = () => {
    for (const line of Object.values(lines)) line.clear();
  };

  try {
    return await read({
      url: args[0]!,
      keyFile: flags.text("backup-key-file") || undefined,
      timeline: flags.text("timeline") || undefined,
      onProgress: (progress) => lines[progress.phase].update(progress),
      warn: (message) => {
        clear();
        shell.err(`warning: ${message}\n`);
      },
    });
  } catch (error) {
    throw error instanceof ExitError ? error : commandError((error as Error).message);
  } finally {
    clear();
  }
}

/** Formats the time of an archive point in RFC 3339, the format that `--to-time` accepts. */
export function timeOf({ timeMs }: ArchivePoint): string {
  return new Date(timeMs).toISOString();
}

/** Formats a point in an archive's history, as in `revision 7 (2026-01-31T09:30:00.000Z)`. */
export function describePoint(point: ArchivePoint): string {
  return `revision ${point.revision} (${timeOf(point)})`;
}

/** Throws an ExitError unless there is exactly one argument, which is taken as the URL of the archive. */
export function requireUrl(session: UtlSession, command: string): void {
  onlyArgument(session, `snapshot ${command} requires exactly one argument, the URL of the archive`);
}
