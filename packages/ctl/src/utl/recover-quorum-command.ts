/** `etcdutl recover-quorum`: the recovery from the permanent loss of a majority of members. */
import type { Command } from "../cli/index.ts";
import { ExitError, exitCodes } from "../ports/index.ts";
import type { UtlSession } from "./utl-session.ts";

/** Describes `etcdutl recover-quorum` and runs it. */
export const recoverQuorumCommand: Command<UtlSession> = {
  use: "recover-quorum --data-dir {dir} [--once {token}]",
  short: "Makes a stopped member the only member of its cluster, after quorum loss",
  long: `Run it on one surviving member. Its next start, with the same flags, removes all other members; later starts do not.
Writes that the survivor had not received are lost. Members with --join then set their old data aside and join again.`,
  flags: [
    { name: "data-dir", kind: "string", preset: "", usage: "Path to the data directory", isRequired: true },
    {
      name: "once",
      kind: "string",
      preset: "",
      usage: "Do nothing if this token was used before or there is no data, for a command that runs before every start",
    },
  ],
  async run({ flags, files, shell }) {
    const dataDir = flags.text("data-dir");
    const once = flags.text("once") || undefined;
    const timeoutMs = flags.durationMs("timeout");
    const outcome = await files.recoverQuorum(dataDir, { once, timeoutMs }).catch((error: Error) => {
      throw new ExitError(exitCodes.error, error.message);
    });
    if (outcome === "noData" && once === undefined)
      throw new ExitError(exitCodes.error, `${dataDir} holds no member's data`);
    const reports = {
      scheduled: "Start this member with its usual flags. It becomes the only member; then restart the others.",
      tokenUsed: `Nothing to do: token ${once} has been used.`,
      noData: `Nothing to do: ${dataDir} holds no member's data.`,
    };
    shell.out(`${reports[outcome]}\n`);
  },
};
