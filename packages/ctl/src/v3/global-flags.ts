/**
 * Flags that every command of etcdctl takes. Each can also be set as an environment variable, for example
 * `--dial-timeout` as `ETCDCTL_DIAL_TIMEOUT`.
 */
import { durationFlag, type Flag, type FlagValues, listFlag, switchFlag, textFlag } from "../cli/index.ts";
import { commandError, type Shell } from "../ports/index.ts";
import { formats } from "../print/index.ts";

/** Global flags, with the names, defaults and descriptions of etcdctl 3.7. */
const rows: readonly Flag[] = [
  listFlag("endpoints", "gRPC endpoints", { preset: "127.0.0.1:2379" }),
  switchFlag("debug", "enable client-side debug logging"),
  textFlag("write-out", "set the output format (fields, json, protobuf, simple, table)", {
    short: "w",
    preset: "simple",
    choices: formats,
  }),
  switchFlag("hex", "print byte strings as hex encoded strings"),
  durationFlag("dial-timeout", "dial timeout for client connections", { preset: "2s" }),
  durationFlag("command-timeout", "timeout for short running command (excluding dial timeout)", { preset: "5s" }),
  durationFlag("keepalive-time", "keepalive time for client connections", { preset: "2s" }),
  durationFlag("keepalive-timeout", "keepalive timeout for client connections", { preset: "6s" }),
  textFlag("max-request-bytes", "no effect: only the server limits the size of a request", { preset: "0" }),
  textFlag("max-recv-bytes", "no effect: responses of any size are accepted", { preset: "0" }),
  switchFlag("insecure-transport", "disable transport security for client connections", { preset: "true" }),
  switchFlag("insecure-discovery", "accept insecure SRV records describing cluster endpoints", { preset: "true" }),
  switchFlag(
    "insecure-skip-tls-verify",
    "skip server certificate verification (CAUTION: this option should be enabled only for testing purposes)",
  ),
  textFlag("cert", "identify secure client using this TLS certificate file"),
  textFlag("key", "identify secure client using this TLS key file"),
  textFlag("cacert", "verify certificates of TLS-enabled secure servers using this CA bundle"),
  textFlag(
    "auth-jwt-token",
    "JWT token used for authentication (if this option is used, --user and --password should not be set)",
  ),
  textFlag("user", "username[:password] for authentication (prompt if password is not supplied)"),
  textFlag(
    "password",
    "password for authentication (if this option is used, --user option shouldn't include password)",
  ),
  textFlag("discovery-srv", "domain name to query for SRV records describing cluster endpoints", { short: "d" }),
  textFlag("discovery-srv-name", "service name to query when using DNS discovery"),
];

/** The global flags, hidden from each command's usage. `etcdctl options` lists them. */
export const globalFlags: readonly Flag[] = rows.map((flag) => ({ ...flag, hidden: true }));

/**
 * A hidden variant of `--endpoints` that may be combined with `ETCDCTL_ENDPOINTS`. The commands that `doctor` suggests
 * use it.
 */
export const overrideEndpointsFlag: Flag = listFlag(
  "override-endpoints",
  "gRPC endpoints that take precedence over --endpoints, --discovery-srv and their environment variables",
  { hidden: true },
);

const prefix = "ETCDCTL_";
/** Environment variables that are recognized although they are not flags. */
const others = new Set(["ETCDCTL_API", "ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"]);

/** Returns the name of the environment variable for a flag. */
export function variableOf(flagName: string): string {
  return prefix + flagName.toUpperCase().replaceAll("-", "_");
}

/**
 * Sets inherited flags from their environment variables. Setting both a flag and its variable is an error, as one would
 * be ignored. An invalid value causes a warning. So does an unknown variable, whose value is not printed because it may
 * hold a password.
 */
export function readEnvironment(
  flags: FlagValues,
  { inherited, shell }: { readonly inherited: readonly Flag[]; readonly shell: Shell },
): void {
  const known = new Set<string>(others);
  for (const flag of inherited) {
    const name = variableOf(flag.name);
    const value = shell.env[name];
    if (value === undefined) continue;

    known.add(name);
    if (flags.isSet(flag.name)) {
      const reason = "conflicting environment variable is shadowed by corresponding command-line flag";
      const override = flag.name === "endpoints" ? `, or use --${overrideEndpointsFlag.name} instead` : "";
      const remedy = `(either unset environment variable or disable flag)${override}`;
      throw commandError(`${name}: ${reason} ${remedy}`);
    }

    const problem = value === "" ? undefined : flags.set(flag, value);
    if (problem === undefined) continue;

    // As in etcd, an invalid boolean is false: `ETCDCTL_INSECURE_TRANSPORT=no` must not leave TLS off.
    if (flag.kind === "bool") flags.set(flag, "false");
    shell.err(`Warning: ${name}: ${problem}; using ${flags.describe(flag.name)}\n`);
  }
  for (const name of Object.keys(shell.env)) {
    if (name.startsWith(prefix) && !known.has(name)) shell.err(`Warning: unrecognized environment variable ${name}\n`);
  }
}
