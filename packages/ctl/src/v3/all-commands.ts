/** Defines the whole command tree of `etcdctl` for the v3 API. */
import { builtinCommands, type Command, withSingleFlags } from "../cli/index.ts";
import { authCommand, roleCommand } from "./auth.ts";
import { checkCommand } from "./check.ts";
import { diffCommand } from "./data/diff.ts";
import { exportCommand } from "./data/export.ts";
import { importCommand } from "./data/import.ts";
import { lsCommand } from "./data/ls.ts";
import { doctorCommand } from "./doctor/doctor.ts";
import { frequentRoot } from "./frequent-commands.ts";
import { helpTitles } from "./help-titles.ts";
import { historyCommand } from "./history.ts";
import { electCommand, lockCommand } from "./lock.ts";
import { alarmCommand, compactionCommand, defragCommand, downgradeCommand, moveLeaderCommand } from "./maintenance.ts";
import { makeMirrorCommand } from "./make-mirror.ts";
import { optionsCommand } from "./options.ts";
import { quotaCommand, rateLimitCommand, usageCommand } from "./quota.ts";
import { replicaCommand } from "./replica.ts";
import { rollbackCommand } from "./rollback/rollback.ts";
import type { Session } from "./session.ts";
import { snapshotCommand } from "./snapshot.ts";
import { topCommand } from "./top.ts";
import { userCommand } from "./user.ts";
import { witnessCommand } from "./witness.ts";

/** The commands that Go's etcdctl lacks. They ignore `--hex` unless they set `ignoredFlags` themselves. */
const ownCommands = [
  replicaCommand,
  witnessCommand,
  historyCommand,
  rollbackCommand,
  lsCommand,
  exportCommand,
  importCommand,
  diffCommand,
  topCommand,
  doctorCommand,
  usageCommand,
  quotaCommand,
  rateLimitCommand,
];

/** The tree of all commands of `etcdctl`. */
export const rootCommand: Command<Session> = {
  ...frequentRoot,
  commands: [
    ...frequentRoot.commands,
    compactionCommand,
    alarmCommand,
    defragCommand,
    moveLeaderCommand,
    snapshotCommand,
    makeMirrorCommand,
    lockCommand,
    electCommand,
    authCommand,
    userCommand,
    roleCommand,
    checkCommand,
    ...ownCommands.map((command) => withSingleFlags({ ignoredFlags: ["hex"], ...command })),
    downgradeCommand,
    optionsCommand,
    ...builtinCommands<Session>("etcdctl").map((command) => ({ ...command, group: helpTitles.utility })),
  ],
};
