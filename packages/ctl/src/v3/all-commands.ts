/** Defines the whole command tree of `etcdctl` for the v3 API. */
import { builtinCommands, type Command, withSingleFlags } from "../cli/index.ts";
import { authCommand, roleCommand } from "./auth.ts";
import { bareRoot } from "./bare-root.ts";
import { checkCommand } from "./check.ts";
import { diffCommand } from "./data/diff.ts";
import { exportCommand } from "./data/export.ts";
import { importCommand } from "./data/import.ts";
import { lsCommand } from "./data/ls.ts";
import { deleteCommand } from "./del.ts";
import { doctorCommand } from "./doctor/doctor.ts";
import { endpointCommand } from "./endpoint.ts";
import { getCommand } from "./get.ts";
import { helpTitles } from "./help-titles.ts";
import { historyCommand } from "./history.ts";
import { leaseCommand } from "./lease.ts";
import { electCommand, lockCommand } from "./lock.ts";
import { alarmCommand, compactionCommand, defragCommand, downgradeCommand, moveLeaderCommand } from "./maintenance.ts";
import { makeMirrorCommand } from "./make-mirror.ts";
import { memberCommand } from "./member.ts";
import { optionsCommand } from "./options.ts";
import { putCommand } from "./put.ts";
import { quotaCommand, rateLimitCommand, usageCommand } from "./quota.ts";
import { replicaCommand } from "./replica.ts";
import { rollbackCommand } from "./rollback/rollback.ts";
import type { Session } from "./session.ts";
import { snapshotCommand } from "./snapshot.ts";
import { topCommand } from "./top.ts";
import { txnCommand } from "./txn.ts";
import { userCommand } from "./user.ts";
import { watchCommand } from "./watch.ts";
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
  ...bareRoot,
  commands: [
    getCommand,
    putCommand,
    deleteCommand,
    txnCommand,
    endpointCommand,
    watchCommand,
    leaseCommand,
    memberCommand,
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
