/**
 * The reasons for which empty members neither restore their backup nor bootstrap. Each that needs an operator ends with
 * a command that works on an empty data directory. Peers pass the reason on, so it names the member that it is for.
 */
import { shellWord } from "../../../lib/shell-word.ts";
import { recoverCommand } from "./choices.ts";

/** The settings of the member that reads the backup. Paths are absolute. */
export interface BackupReader {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly dataDir: string;
  /** The value of `--wal-dir`; empty if it is not set. */
  readonly walDir: string;
  /** The value of `--backup-url`; empty if the only source is the chart's `restore.url`. */
  readonly url: string;
  /** The value of `--backup-key-file`; empty if it is not set. */
  readonly keyFile: string;
  /** Whether the member is a pod of the chart, which cannot be stopped to run `etcdutl` on its volume. */
  readonly isPod: boolean;
}

/** The state of a backup whose restore has failed. `point` has the flags that select an earlier point, by name. */
export interface FailedRestore {
  readonly kind: "damaged";
  readonly detail: string;
  readonly point: Readonly<Record<string, string>>;
}

type BackupSource = Pick<BackupReader, "url" | "keyFile">;

/** The reasons by the state of the backup, from the detail of that state. */
export const backupWaits = {
  watched: (timeline: string): string =>
    `checking that no cluster still writes timeline ${timeline} of the backup, which normally takes 15 to 90 s`,
  written: (timeline: string, reader: BackupReader): string =>
    `another cluster still writes timeline ${timeline} of the backup: give this one another --backup-url; ` +
    `to replace that cluster, stop it, and restart these members or wait 10 minutes${toSee(reader)}`,
  unreachable: (error: string, reader: BackupReader): string =>
    `the backup may have this cluster's data, but ${reader.name} cannot read it: ${error}. ` +
    `The members go on once it can${toSee(reader)}`,
  damaged: (error: string, reader: BackupReader, point?: FailedRestore["point"]): string =>
    `the backup cannot be restored: ${error}. The members try again by themselves${toGoOn(point, reader)}`,
  differs: (seeing: string, reader: BackupReader): string =>
    `the backup is empty for ${reader.name}, but has data for ${seeing}. Mount the backup's share on ` +
    `${reader.name}, or restart the members with the same --backup-url${toSee(reader)}`,
} as const;

/** Returns the command that lists the timelines which a member finds; empty if it has no `--backup-url`. */
export function listCommand(reader: BackupSource): string {
  return reader.url && inspection("list", reader);
}

function toSee(reader: BackupReader): string {
  return reader.url && `. To see the timelines that ${reader.name} finds, run there: ${listCommand(reader)}`;
}

/** Returns the advice to restore an earlier point, or else to test a repair. */
function toGoOn(point: FailedRestore["point"] | undefined, reader: BackupReader): string {
  const { name, url, isPod } = reader;
  if (point === undefined) {
    // Another process restores a pod's `restore.url`, and returns only a text.
    const generic = isPod ? ". If the error proposes flags, put them in restore.extraArgs, and delete the pods" : "";
    return generic + (url && `. To test a repair, run on ${name}: ${inspection("verify", reader)}`);
  }

  const choice = "To give up the later writes instead";
  if (!isPod)
    return `. ${choice}, stop ${name}, and start it again after running there: ${recovery(reader)}${flagsOf(point)}`;

  const source = url && `--set-string ${shellWord(`restore.url=${url}`)} `;
  const flags = Object.entries(point).map(([flag, value]) => `--${flag}=${value}`);
  const extraArgs = shellWord(`restore.extraArgs={${flags.join(",")}}`);
  return `. ${choice}, delete the pods after a helm upgrade with: --reuse-values ${source}--set ${extraArgs}`;
}

function inspection(subcommand: string, { url, keyFile }: BackupSource): string {
  return `etcdutl snapshot ${subcommand} ${shellWord(url)}${flagsOf({ "backup-key-file": keyFile })}`;
}

function recovery({ name, peerUrls, dataDir, walDir, url, keyFile }: BackupReader): string {
  const flags = flagsOf({
    "wal-dir": walDir,
    name,
    "initial-advertise-peer-urls": peerUrls.join(","),
    "backup-url": url,
    "backup-key-file": keyFile,
  });
  return recoverCommand(dataDir, "backup") + flags;
}

/** Returns the flags that have a value, each after a space. */
function flagsOf(values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([flag, value]) => value && ` --${flag} ${shellWord(value)}`)
    .join("");
}
