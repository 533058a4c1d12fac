/** The output of `etcd --help` and `etcd --version`. The help is generated from the flag table. */
import type { Compat } from "./compat.ts";
import { flagGroups } from "./flag-table.ts";
import { defaultText } from "./settings.ts";

/** The usage summary, also printed after an unknown or malformed flag. */
export const usageText = `Usage:

  etcd [flags]
    Start an etcd member.

  etcd leave [NAME|PEER_URL ...] [flags]
    Ask the cluster to remove these members (default: --name). Takes a member's flags, and authenticates like --join.

  etcd statefulset [flags]
    Start a member as a pod of the Helm chart, which sets the environment that this needs.

  etcd gateway start [flags]
    Run a TCP proxy that forwards connections to members. See etcd gateway --help.

  etcd grpc-proxy start [flags]
    Run a gRPC proxy that coalesces watches and caches reads. See etcd grpc-proxy --help.

  etcd --version
    Print the version and exit.

  etcd -h | --help
    Print this help and exit.

  etcd --config-file FILE
    Read all settings from a YAML file; other flags and ETCD_* environment variables are then ignored.
    Durations in the file are integer nanoseconds, or strings such as "10m".

Every flag can also be set as an environment variable: --data-dir is ETCD_DATA_DIR.
Setting both a flag and its environment variable is an error.
`;

/** Returns the full help text: the usage, then every group of flags with their defaults in the given release. */
export function helpText(compat: Compat): string {
  const groups = flagGroups.map(({ title, rows }) => {
    const texts = rows.map(
      (row) => `  --${row.name} '${defaultText(row, compat)}'\n    ${row.help}${marks[row.status]}\n`,
    );
    return `${title}:\n${texts.join("")}`;
  });
  return `${usageText}\n${groups.join("\n")}`;
}

const marks = { ready: "", inert: " [no effect in this server]", later: " [not available yet]" } as const;

/** Build and runtime information for `--version`. */
export interface BuildInfo {
  readonly version: string;
  /** The version of etcd-ts itself. In contrast, `version` is the etcd release whose API this server implements. */
  readonly ownVersion?: string;
  readonly gitSha: string;
  /** The Node.js version, in the format of `process.version`. */
  readonly nodeVersion: string;
  readonly os: string;
  readonly arch: string;
}

/** Returns etcd's four version lines, the first of which scripts parse, and the etcd-ts version. */
export function versionText({ version, ownVersion = "unknown", gitSha, nodeVersion, os, arch }: BuildInfo): string {
  const asInEtcd = [
    `etcd Version: ${version}`,
    `Git SHA: ${gitSha}`,
    `Node Version: ${nodeVersion}`,
    `Node OS/Arch: ${os}/${arch}`,
  ];
  return `${asInEtcd.join("\n")}\netcd-ts Version: ${ownVersion}\n`;
}
