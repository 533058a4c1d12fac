/** Defines the command tree of `etcdutl`, and runs a command line. */
import {
  builtinCommands,
  type Command,
  durationFlag,
  type Program,
  runProgram,
  textFlag,
  withSingleFlags,
} from "../cli/index.ts";
import type { Archives, DataFiles, Provisioning, Shell } from "../ports/index.ts";
import { formats } from "../print/index.ts";
import { certCommand } from "./provision/cert-command.ts";
import { chartSecretsCommand } from "./provision/chart-secrets-command.ts";
import { initCommand } from "./provision/init-command.ts";
import { rebuildCommand } from "./rebuild-command.ts";
import { recoverCommand } from "./recover-command.ts";
import {
  backupCommand,
  defragCommand,
  exportCommand,
  hashKvCommand,
  migrateCommand,
  snapshotCommand,
} from "./utl-commands.ts";
import { UtlSession } from "./utl-session.ts";
import { withOwnerGuard } from "./with-owner-guard.ts";

/** The commands that Go's etcdutl lacks. */
const ownCommands = [exportCommand, initCommand, certCommand, chartSecretsCommand, rebuildCommand, recoverCommand];

/** The tree of all commands of `etcdutl`. */
export const rootCommand: Command<UtlSession> = {
  use: "etcdutl",
  short: "An administrative command line tool for etcd3.",
  commonFlags: [
    durationFlag("timeout", "time to wait to obtain a file lock on db file, 0 to block indefinitely", {
      preset: "10s",
    }),
    textFlag("write-out", "set the output format (fields, json, protobuf, simple, table)", {
      short: "w",
      preset: "simple",
      choices: formats,
    }),
  ],
  elsewhere: {
    command: "etcdctl",
    words:
      "alarm auth check compaction del diff doctor downgrade elect endpoint get history import lease lock ls " +
      "make-mirror member move-leader options put quota rate-limit replica role rollback top txn usage user " +
      "watch witness",
  },
  replaced: {
    rejoin: [
      "etcdutl recover --data-dir DIR --keep cluster",
      "etcdutl recover --data-dir DIR --keep this    # for --keep-data",
    ],
    "recover-quorum": [
      "etcdutl recover --data-dir DIR --keep this",
      "etcdutl recover --data-dir DIR --keep this --once TOKEN    # for --once",
      "etcdutl recover --data-dir DIR --as-copy                   # for --drill",
      "etcdutl recover --data-dir DIR --cancel                    # for --cancel",
      "etcdutl recover --data-dir DIR                             # for --dry-run",
    ],
  },
  commands: [
    defragCommand,
    snapshotCommand,
    hashKvCommand,
    ...ownCommands.map(withSingleFlags),
    migrateCommand,
    backupCommand,
    ...builtinCommands<UtlSession>("etcdutl"),
  ],
};

/** Runs one command line and returns its exit code. Rejects with an ExitError on failure. */
export function runEtcdutl(
  shell: Shell,
  files: DataFiles,
  { archives, provisioning }: { readonly archives: Archives; readonly provisioning: Provisioning },
): Promise<number> {
  const program: Program<UtlSession> = {
    root: withOwnerGuard(rootCommand),
    output: shell,
    contextOf: (invocation) => new UtlSession(invocation, { shell, files, archives, provisioning, program }),
  };
  return runProgram(program, shell.words);
}
