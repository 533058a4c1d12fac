/**
 * Reads flags from the environment: `--data-dir` is `ETCD_DATA_DIR`. As in etcd, setting both a flag and its variable
 * is an error. An unknown `ETCD_*` variable only causes a warning, because Kubernetes sets such variables for a service
 * called etcd, container images define their own, and some remain from older releases. The values are not logged,
 * because some are passwords.
 */
import type { TypedFlag } from "./command-line.ts";
import { type Compat, isLegacy } from "./compat.ts";
import { ConfigError } from "./config-error.ts";
import { type FlagRow, flagRows } from "./flag-table.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** The variables with which Bitnami's image sets the root password. They apply even with a config file. */
export const rootVariables = { password: "ETCD_ROOT_PASSWORD", file: "ETCD_ROOT_PASSWORD_FILE" } as const;

/** Returns the name of a flag's environment variable. */
export function environmentName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
}

interface Reading {
  readonly typed: readonly TypedFlag[];
  /** The release whose flags are read. */
  readonly compat: Compat;
  readonly warn: (line: string) => void;
}

/**
 * Returns the flags set by environment variables, other than those `typed` on the command line. Empty variables count
 * as unset, but even an empty one is an error if its flag is in `typed`.
 */
export function readEnvironment(env: Environment, { typed, compat, warn }: Reading): TypedFlag[] {
  const shadowing = new Set(typed.map((flag) => environmentName(flag.name)));
  const rows = new Map([...flagRows.values()].map((row) => [environmentName(row.name), row]));
  const flags: TypedFlag[] = [];
  for (const [key, text] of Object.entries(env).sort(([left], [right]) => (left < right ? -1 : 1))) {
    if (!key.startsWith("ETCD_") || text === undefined) continue;
    if (key === rootVariables.password || key === rootVariables.file) continue;
    const row = rows.get(key);
    if (key === "ETCD_VERSION") {
      if (text !== "") warn(`cannot set special environment variable: ${key}=${text}`);
    } else if (shadowing.has(key)) throw new ConfigError(shadowed(key));
    else if (key === "ETCD_CONFIG_FILE" || (row !== undefined && text === "")) continue;
    else if (row !== undefined && isFlagOf(compat, row)) flags.push({ name: row.name, row, text });
    else {
      const hint = row?.twinOf === undefined ? "" : ` (renamed to ${environmentName(row.twinOf)})`;
      warn(`unrecognized environment variable: ${key}${hint}`);
    }
  }
  return flags;
}

/**
 * Returns whether a release reads this flag's environment variable. Of the removed flags, 3.7 reads only the
 * experimental ones: the others have been ignored since 3.5, and their variables may belong to another program.
 */
function isFlagOf(compat: Compat, { name, isOld, only04 }: FlagRow): boolean {
  const isForgotten = isOld === true && compat === "3.7" && !name.startsWith("experimental-");
  return !isForgotten && !(only04 && !isLegacy(compat));
}

function shadowed(key: string): string {
  const advice = "either unset environment variable or disable flag";
  return (
    `conflicting environment variable ${JSON.stringify(key)} is shadowed by corresponding ` +
    `command-line flag (${advice})`
  );
}
