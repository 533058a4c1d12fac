/** `etcdutl snapshot set-default` and `prune`: the commands that change the archive of a continuous backup. */

import { readGoDuration } from "@etcd-ts/proto";
import { type Command, switchFlag, textFlag } from "../cli/index.ts";
import { failCommand, usageError } from "../ports/index.ts";
import { archiveFlags, readingArchive, requireUrl } from "./archive-source.ts";
import type { UtlSession } from "./utl-session.ts";

const setDefaultCommand: Command<UtlSession> = {
  use: "set-default <url>",
  short: "Declares which timeline of an archive is production's",
  long: `Makes a timeline the one that restores and replicas use without --timeline. It gives up the writes that other timelines have now.

Run it when "etcdctl snapshot backup-status" or a waiting member asks for it. It needs write access to the archive, and no key.`,
  example: "  etcdutl snapshot set-default s3://backups/production --timeline 20260131T093000Z-1a2b3c4d",
  flags: archiveFlags,
  async run(session) {
    requireUrl(session, "set-default");
    session.shell.out(`timeline ${await readingArchive(session, session.archives.setDefault)} is the default\n`);
  },
};

const pruneCommand: Command<UtlSession> = {
  use: "prune <url>",
  short: "Deletes old timelines from the archive of a continuous backup",
  long: `Deletes the timelines other than production's (the default) that were last written before --older-than. It keeps a timeline
with later writes than the default until set-default has decided, and deletes nothing if the archive has no default.`,
  example: "  etcdutl snapshot prune s3://backups/production --older-than 30d --dry-run",
  flags: [
    ...archiveFlags.filter(({ name }) => name !== "timeline"),
    textFlag("older-than", "Minimum time since a timeline was last written, such as 12h or 30d", { preset: "7d" }),
    switchFlag("dry-run", "List the timelines, and delete nothing"),
  ],
  async run(session) {
    const { flags, shell, archives, args } = session;
    requireUrl(session, "prune");

    const age = readGoDuration(flags.text("older-than"));
    if (!age.ok || age.value < 0)
      throw usageError(
        `invalid --older-than ${JSON.stringify(flags.text("older-than"))}: use a duration such as 12h or 30d`,
      );

    const isDryRun = flags.isOn("dry-run");
    let count = 0;
    const onPruned = ({ timeline, completeAtMs }: { timeline: string; completeAtMs: number }) => {
      count++;
      shell.out(
        `${isDryRun ? "would delete" : "deleted"} timeline ${timeline}, ` +
          `last written ${new Date(completeAtMs).toISOString()}\n`,
      );
    };

    let isUndecided = false;
    const warn = (message: string) => {
      isUndecided = true;
      shell.err(`warning: ${message}\n`);
    };

    const source = { url: args[0]!, keyFile: flags.text("backup-key-file") || undefined, warn };
    await archives.prune(source, { ageMs: age.value, isDryRun, onPruned }).catch(failCommand);
    if (count === 0) shell.out(`no ${isUndecided ? "other " : ""}timeline is old enough to delete\n`);
  },
};

/** The subcommands of `etcdutl snapshot` that write to an archive. */
export const timelineCommands: readonly Command<UtlSession>[] = [setDefaultCommand, pruneCommand];
