/** `etcdctl options`: lists the global flags. */
import { type Command, formatFlags } from "../cli/index.ts";
import { globalFlags } from "./global-flags.ts";
import { helpTitles } from "./help-titles.ts";
import type { Session } from "./session.ts";

/** Defines the command `etcdctl options`. */
export const optionsCommand: Command<Session> = {
  use: "options",
  short: "Show the global command-line flags",
  group: helpTitles.utility,
  run: ({ shell }) => {
    shell.out(`The following options can be passed to any command:\n\n${formatFlags(globalFlags)}`);
  },
};
