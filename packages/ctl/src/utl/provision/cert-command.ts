/** `etcdutl cert`: manages the certificates in a folder that `etcdutl init` wrote. */
import type { Command } from "../../cli/index.ts";
import type { UtlSession } from "../utl-session.ts";
import { checkCommand } from "./check-command.ts";
import { issueCommand } from "./issue-command.ts";
import { listCommand } from "./list-command.ts";
import { renewCommand } from "./renew-command.ts";
import { revokeCommand } from "./revoke-command.ts";
import { rotateCommand } from "./rotate-command.ts";

/** Groups the subcommands of `etcdutl cert`. */
export const certCommand: Command<UtlSession> = {
  use: "cert <subcommand>",
  short: "Manages the certificates of a cluster that init created",
  commands: [checkCommand, issueCommand, listCommand, renewCommand, revokeCommand, rotateCommand],
};
