/**
 * The steps that a diagnosis recommends, as data, and their shell commands. A command names the endpoints that it is
 * meant for, and comes with a description of the data that it can lose. It can be pasted and run unchanged, unless its
 * comment says what to fill in.
 */
import { shellWord } from "../../lib/shell-word.ts";
import { recoverCommand } from "../joining/index.ts";

/** An action that the doctor recommends to an operator. Member IDs are hexadecimal. */
export type Action =
  /** An `etcdctl` command that changes nothing. */
  | { readonly kind: "inspect"; readonly words: readonly string[] }
  /** A command of a program other than `etcdctl`, which changes no data of the cluster. */
  | { readonly kind: "shell"; readonly words: readonly string[] }
  /** A ready-made command line, such as one that a member has reported as the remedy for one of its problems. */
  | { readonly kind: "reported"; readonly line: string; readonly loses: string }
  | { readonly kind: "removeMember" | "promoteMember" | "moveLeader"; readonly memberId: string }
  | { readonly kind: "compact"; readonly revision: number }
  | { readonly kind: "defragment" | "disarmAlarms" }
  | { readonly kind: "saveSnapshot"; readonly file: string }
  /**
   * Saves a snapshot of a data directory. A server that waits for an operator does not lock it, and may keep running.
   */
  | { readonly kind: "exportData"; readonly dataDir: string; readonly walDir: string; readonly file: string }
  /** The choices of `etcdutl recover`: `--keep cluster`, `--keep this` together with a majority, and `--as-copy`. */
  | ({ readonly kind: "rejoin" | "keepData" | "makeCopy" } & Chosen)
  /**
   * `--keep this` as the only member, in spite of another history. `hasFence` says that it takes the witness from that.
   */
  | ({ readonly kind: "overruleRecovery"; readonly walDir: string; readonly hasFence: boolean } & Chosen)
  /** `--keep backup`, with any further `flags`. */
  | ({ readonly kind: "restoreBackup"; readonly flags: readonly string[] } & Chosen)
  | ({ readonly kind: "archiveData" | "planRecovery" | "recoverQuorum" } & MemberFiles);

/** The data directory for which a choice is made, and the writes that it gives up. */
interface Chosen {
  readonly dataDir: string;
  readonly loses: string;
}

/** The directories of one member. `walDir` is empty without `--wal-dir`. */
export interface MemberFiles {
  readonly memberId: string;
  readonly dataDir: string;
  readonly walDir: string;
}

/** One step of the doctor's advice: an action, the host on which to take it, and its precondition. */
export interface Step {
  readonly action: Action;
  /** The endpoints of an `etcdctl` command. By default, the working endpoints are used. */
  readonly endpoints?: readonly string[];
  /** The name of the member on whose machine the command runs. By default, it runs where `doctor` did. */
  readonly host?: string;
  /** A precondition of the step that only the operator can verify. It is printed as "only if …". */
  readonly condition?: string;
}

/** A recommended `Step`, together with the shell command that is shown to the operator. */
export interface Advice extends Step {
  /** The shell command. A trailing comment repeats the host and the condition. */
  readonly command: string;
  /** The data that the command can lose; empty if there is none. */
  readonly loses: string;
}

/** How the operator's `etcdctl` connects, apart from the endpoints. */
export interface Access {
  /** The name of the `etcdctl` flag that sets the endpoints, normally `--endpoints`. */
  readonly endpointsFlag: string;
  /** The TLS and login flags, quoted for the shell and without secrets. */
  readonly flags: readonly string[];
  /** Whether the operator logs in with a password. Without a quorum, such a login gives no access to data. */
  readonly usesPassword: boolean;
  /**
   * Whether an environment variable sets the command timeout, in which case `--command-timeout` must not be passed too.
   */
  readonly hasTimeout: boolean;
}

/** The data that a quorum recovery can lose. */
export const recoveryLoss = "every write that only the other members have";

/** The connection settings for a cluster without TLS and authentication. */
export const plainAccess: Access = { endpointsFlag: "--endpoints", flags: [], usesPassword: false, hasTimeout: false };

/** The endpoints and connection flags with which the recommended commands reach the cluster. */
export interface Destination {
  readonly access: Access;
  readonly endpoints: readonly string[];
}

/**
 * Returns the advice step that runs a read-only `etcdctl` command. `words` holds the command's arguments, separated by
 * spaces.
 */
export function inspect(words: string): Step {
  return { action: { kind: "inspect", words: words.split(" ") } };
}

/** Returns the step that runs a program on a member's machine. */
export function runOn(host: string, words: readonly string[]): Step {
  return { action: { kind: "shell", words }, host };
}

/** Returns a step together with its shell command and a description of the data that the command can lose. */
export function renderStep(step: Step, destination: Destination): Advice {
  const { action, host, condition } = step;
  const endpoints = step.endpoints?.length ? step.endpoints : destination.endpoints;

  const remarks = [host && `on ${host}`, condition && `only if ${condition}`].filter(Boolean);
  const comment = remarks.length === 0 ? "" : `  # ${commentText(remarks.join(", "))}`;
  const command = commandOf(action, { ...destination, endpoints }) + comment;

  return { ...step, command, loses: lossOf(action) };
}

/** Makes text safe for a shell comment: members choose their own names, and an interactive zsh evaluates comments. */
function commentText(text: string): string {
  return text.replace(/[^\p{L}\p{N} ,.:/@-]/gu, "_");
}

function commandOf(action: Action, { access, endpoints }: Destination): string {
  const etcdctl = ["etcdctl", access.endpointsFlag, shellWord(endpoints.join(",")), ...access.flags].join(" ");
  const quoted = (words: readonly string[]) => words.map(shellWord).join(" ");

  switch (action.kind) {
    case "inspect":
      return `${etcdctl} ${quoted(action.words)}`;
    case "shell":
      return quoted(action.words);
    case "reported":
      return action.line.replace(/^etcdctl(?= )(?!.* --endpoints)/, () => etcdctl);
    case "removeMember":
      return `${etcdctl} member remove ${action.memberId}`;
    case "promoteMember":
      return `${etcdctl} member promote ${action.memberId}`;
    case "moveLeader":
      return `${etcdctl} move-leader ${action.memberId}`;
    case "compact":
      return `${etcdctl} compact ${action.revision} --physical${longTimeout(access)}`;
    case "defragment":
      return `${etcdctl} defrag${longTimeout(access)}`;
    case "disarmAlarms":
      return `${etcdctl} alarm disarm`;
    case "saveSnapshot":
      return `${etcdctl} snapshot save ${unusedName(action.file)}`;
    case "archiveData":
      return `tar -czf ${unusedName("last-data.tar.gz")} -- ${quoted([action.dataDir, action.walDir].filter(Boolean))}`;
    case "exportData":
      return `${quoted(etcdutlWords("export", action))} --snapshot ${unusedName(action.file)}`;
    case "rejoin":
      return recoverCommand(action.dataDir, "cluster");
    case "keepData":
    case "overruleRecovery":
      return recoverCommand(action.dataDir, "this");
    case "makeCopy":
      return recoverCommand(action.dataDir, "copy");
    case "restoreBackup":
      return `${recoverCommand(action.dataDir, "backup")} ${quoted(action.flags)}`.trimEnd();
    case "planRecovery":
      return quoted(etcdutlWords("recover", action));
    case "recoverQuorum":
      return quoted([...etcdutlWords("recover", action), "--keep", "this"]);
  }
}

/**
 * Returns a shell expression for `file` that inserts a timestamp before the extension if the file exists. The shell
 * checks, because the command may run later, twice, or on another machine.
 */
function unusedName(file: string): string {
  const dot = file.indexOf(".");
  return `${shellWord(file.slice(0, dot))}$(test -e ${shellWord(file)} && date +-%s)${shellWord(file.slice(dot))}`;
}

function etcdutlWords(subcommand: string, { dataDir, walDir }: { dataDir: string; walDir?: string }): string[] {
  return ["etcdutl", subcommand, "--data-dir", dataDir, ...(walDir ? ["--wal-dir", walDir] : [])];
}

/**
 * Returns the flag for a longer timeout, because a command on a large store takes longer than the default of five
 * seconds.
 */
function longTimeout({ hasTimeout }: Access): string {
  return hasTimeout ? "" : " --command-timeout 10m";
}

function lossOf(action: Action): string {
  switch (action.kind) {
    case "compact":
      return `the history before revision ${action.revision}, but no current value`;
    case "removeMember":
      return "this member's data, but no committed write unless a disk was reverted or a quorum was recovered";
    case "recoverQuorum":
      return recoveryLoss;
    case "rejoin":
    case "keepData":
    case "overruleRecovery":
    case "makeCopy":
    case "restoreBackup":
    case "reported":
      return action.loses;
    case "inspect":
    case "shell":
    case "promoteMember":
    case "moveLeader":
    case "defragment":
    case "disarmAlarms":
    case "saveSnapshot":
    case "archiveData":
    case "exportData":
    case "planRecovery":
      return "";
  }
}
