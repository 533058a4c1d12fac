/** `etcdutl rejoin`: the form of `recover --keep cluster`, or of `--keep this`, that acts on waiting members only. */
import { type Command, switchFlag, textFlag } from "../cli/index.ts";
import { failCommand } from "../ports/index.ts";
import type { UtlSession } from "./utl-session.ts";

/** Defines the command `etcdutl rejoin`. */
export const rejoinCommand: Command<UtlSession> = {
  use: "rejoin --data-dir {dir} [--keep-data]",
  short: "Makes a waiting member join as a new member; see also recover --keep cluster",
  long:
    'Run it on the host of a member that logs "waiting for an operator". The server may keep running. ' +
    "No file is deleted.",
  flags: [
    textFlag("data-dir", "Path to the data directory", { isRequired: true }),
    switchFlag(
      "keep-data",
      "Start on this data instead. Unless it is the member's newest copy, acknowledged writes can be lost",
    ),
  ],
  async run({ flags, files, shell }) {
    const keepsData = flags.isOn("keep-data");
    const { reason, loses } = await files.rejoin(flags.text("data-dir"), { keepsData }).catch(failCommand);

    if (keepsData)
      return shell.out(
        "The member starts on this data. Start it if it is stopped, and keep every rival copy stopped.\n" +
          "A cluster needs a majority: repeat the command for the members that wait on the same timeline, " +
          "and for no others.\n" +
          "If a witness was the cause, that majority then records the decision there, " +
          "which stops the cluster with the other history.\n" +
          "Writes are paused until 15 s after that.\n",
      );

    const next = "moves its data to a folder removed-* and joins as a new member, once --join leads to a leader";
    shell.out(`Quarantined because ${reason}.\nThe member ${next}. Start it if it is stopped.\n`);
    if (loses !== "") shell.out(`The cluster does not get: ${loses}.\n`);
  },
};
