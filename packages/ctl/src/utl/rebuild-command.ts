/** `etcdutl rebuild`: repairs a member whose store is corrupt. */
import { type Command, textFlag } from "../cli/index.ts";
import { failCommand } from "../ports/index.ts";
import type { UtlSession } from "./utl-session.ts";

/** Defines the command `etcdutl rebuild`. */
export const rebuildCommand: Command<UtlSession> = {
  use: "rebuild --data-dir {dir}",
  short: "Makes a stopped member rebuild its corrupt store from its peers",
  long: `Moves the store of a stopped member to member/store.corrupt. The WAL is kept.

At its next start, with the same flags, the member copies the data from a peer, deletes the corrupt store and rejoins with the same id.`,
  flags: [textFlag("data-dir", "Path to the data directory", { isRequired: true })],
  async run({ flags, files, shell }) {
    const dataDir = flags.text("data-dir");
    await files.rebuild(dataDir, flags.durationMs("timeout")).catch(failCommand);
    shell.out(
      `Moved the store to ${dataDir}/member/store.corrupt. Start the member with its usual flags to rebuild it.\n`,
    );
  },
};
