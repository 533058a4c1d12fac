/** The part of the command tree that scripts call in loops. It starts without the code of all other commands. */
import type { Command } from "../cli/index.ts";
import { deleteCommand } from "./del.ts";
import { endpointCommand } from "./endpoint.ts";
import { getCommand } from "./get.ts";
import { globalFlags, overrideEndpointsFlag } from "./global-flags.ts";
import { helpTitles } from "./help-titles.ts";
import { leaseCommand } from "./lease.ts";
import { memberCommand } from "./member.ts";
import { putCommand } from "./put.ts";
import type { Session } from "./session.ts";
import { txnCommand } from "./txn.ts";
import { watchCommand } from "./watch.ts";

/** The root of `etcdctl`, with only the frequent commands. */
export const frequentRoot: Command<Session> & Required<Pick<Command<Session>, "commands">> = {
  use: "etcdctl",
  short: "A simple command line client for etcd3.",
  groups: Object.values(helpTitles),
  commonFlags: [...globalFlags, overrideEndpointsFlag],
  elsewhere: { command: "etcdutl", words: "cert hashkv init migrate rebuild recover recover-quorum rejoin" },
  ignoredFlags: ["max-request-bytes", "max-recv-bytes"],
  commands: [
    getCommand,
    putCommand,
    deleteCommand,
    txnCommand,
    endpointCommand,
    watchCommand,
    leaseCommand,
    memberCommand,
  ],
};
