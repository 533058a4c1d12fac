/** Defines the command tree of `etcdctl` for the v3 API, and runs a command line. */
import { builtinCommands, type Command, type Program, runProgram, withSingleFlags } from "../cli/index.ts";
import type { Shell } from "../ports/index.ts";
import { authCommand, roleCommand } from "./auth.ts";
import { checkCommand } from "./check.ts";
import { diffCommand } from "./data/diff.ts";
import { exportCommand } from "./data/export.ts";
import { importCommand } from "./data/import.ts";
import { lsCommand } from "./data/ls.ts";
import { deleteCommand } from "./del.ts";
import { doctorCommand } from "./doctor/doctor.ts";
import { endpointCommand } from "./endpoint.ts";
import { getCommand } from "./get.ts";
import { globalFlags, overrideEndpointsFlag } from "./global-flags.ts";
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
import { Session } from "./session.ts";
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
    compactionCommand,
    alarmCommand,
    defragCommand,
    endpointCommand,
    moveLeaderCommand,
    watchCommand,
    leaseCommand,
    memberCommand,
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

/** Runs one command line and returns its exit code. Rejects with an ExitError on failure. */
export function runEtcdctl(shell: Shell): Promise<number> {
  let session: Session | undefined;
  const program: Program<Session> = {
    root: rootCommand,
    helpNote: 'Use "etcdctl options" for a list of global command-line options (applies to all commands).',
    output: shell,
    contextOf: (invocation) => {
      session = new Session(invocation, { shell, program });
      return session;
    },
  };
  return runProgram(program, shell.words).finally(() => session?.close());
}
