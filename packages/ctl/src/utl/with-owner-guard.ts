/** Makes every command of `etcdutl` safe to run as root on the files of a member that runs as another user. */
import type { Command } from "../cli/index.ts";
import { commandError } from "../ports/index.ts";
import type { UtlSession } from "./utl-session.ts";

/** The flags with which any command names a data or WAL directory. */
const directoryFlags = ["data-dir", "wal-dir", "backup-dir", "backup-wal-dir"];

/** Returns a command tree in which every command runs under `DataFiles.guardingOwners`. */
export function withOwnerGuard(command: Command<UtlSession>): Command<UtlSession> {
  const { commands, run } = command;
  return {
    ...command,
    ...(commands !== undefined && { commands: commands.map(withOwnerGuard) }),
    ...(run !== undefined && { run: (session: UtlSession) => runGuarded(session, async () => run(session)) }),
  };
}

async function runGuarded({ files, flags }: UtlSession, run: () => Promise<void>): Promise<void> {
  if (files.guardingOwners === undefined) return await run();

  let hasStarted = false;
  try {
    await files.guardingOwners(await directoriesOf({ files, flags }), () => {
      hasStarted = true;
      return run();
    });
  } catch (error) {
    throw hasStarted ? error : commandError((error as Error).message);
  }
}

async function directoriesOf({ files, flags }: Pick<UtlSession, "files" | "flags">): Promise<string[]> {
  const textOf = (name: string) => (flags.flag(name) === undefined ? "" : flags.text(name));
  const named = directoryFlags.map(textOf).filter((directory) => directory !== "");

  if (textOf("config-file") !== "") {
    const { dataDir, walDir = dataDir } = await files.readMemberConfig(textOf("config-file"));
    return [...named, dataDir, walDir];
  }

  // As for a server, the data directory of a restore defaults to `<name>.etcd`.
  return textOf("data-dir") === "" && textOf("name") !== "" ? [...named, `${textOf("name")}.etcd`] : named;
}
