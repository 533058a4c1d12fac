/**
 * Flags that every command of etcdctl takes. Each can also be set as an environment variable, for example
 * `--dial-timeout` as `ETCDCTL_DIAL_TIMEOUT`.
 */
import type { Flag, FlagValues } from "../cli/index.ts";
import { ExitError, exitCodes, type Shell } from "../ports/index.ts";
import { formats } from "../print/index.ts";

/** Global flags, with the names, defaults and descriptions of etcdctl 3.7. */
const rows: readonly Flag[] = [
  { name: "endpoints", kind: "stringSlice", preset: "127.0.0.1:2379", usage: "gRPC endpoints" },
  { name: "debug", kind: "bool", preset: "false", usage: "enable client-side debug logging" },
  {
    name: "write-out",
    short: "w",
    kind: "string",
    preset: "simple",
    usage: "set the output format (fields, json, protobuf, simple, table)",
    choices: formats,
  },
  { name: "hex", kind: "bool", preset: "false", usage: "print byte strings as hex encoded strings" },
  { name: "dial-timeout", kind: "duration", preset: "2s", usage: "dial timeout for client connections" },
  {
    name: "command-timeout",
    kind: "duration",
    preset: "5s",
    usage: "timeout for short running command (excluding dial timeout)",
  },
  { name: "keepalive-time", kind: "duration", preset: "2s", usage: "keepalive time for client connections" },
  { name: "keepalive-timeout", kind: "duration", preset: "6s", usage: "keepalive timeout for client connections" },
  {
    name: "max-request-bytes",
    kind: "int",
    preset: "0",
    usage: "client-side request send limit in bytes (if 0, it defaults to 2.0 MiB (2 * 1024 * 1024).)",
  },
  {
    name: "max-recv-bytes",
    kind: "int",
    preset: "0",
    usage: 'client-side response receive limit in bytes (if 0, it defaults to "math.MaxInt32")',
  },
  {
    name: "insecure-transport",
    kind: "bool",
    preset: "true",
    usage: "disable transport security for client connections",
  },
  {
    name: "insecure-discovery",
    kind: "bool",
    preset: "true",
    usage: "accept insecure SRV records describing cluster endpoints",
  },
  {
    name: "insecure-skip-tls-verify",
    kind: "bool",
    preset: "false",
    usage: "skip server certificate verification (CAUTION: this option should be enabled only for testing purposes)",
  },
  { name: "cert", kind: "string", preset: "", usage: "identify secure client using this TLS certificate file" },
  { name: "key", kind: "string", preset: "", usage: "identify secure client using this TLS key file" },
  {
    name: "cacert",
    kind: "string",
    preset: "",
    usage: "verify certificates of TLS-enabled secure servers using this CA bundle",
  },
  {
    name: "auth-jwt-token",
    kind: "string",
    preset: "",
    usage: "JWT token used for authentication (if this option is used, --user and --password should not be set)",
  },
  {
    name: "user",
    kind: "string",
    preset: "",
    usage: "username[:password] for authentication (prompt if password is not supplied)",
  },
  {
    name: "password",
    kind: "string",
    preset: "",
    usage: "password for authentication (if this option is used, --user option shouldn't include password)",
  },
  {
    name: "discovery-srv",
    short: "d",
    kind: "string",
    preset: "",
    usage: "domain name to query for SRV records describing cluster endpoints",
  },
  { name: "discovery-srv-name", kind: "string", preset: "", usage: "service name to query when using DNS discovery" },
];

/** The global flags, hidden from each command's usage. `etcdctl options` lists them. */
export const globalFlags: readonly Flag[] = rows.map((flag) => ({ ...flag, hidden: true }));

/**
 * A hidden variant of `--endpoints` that may be combined with `ETCDCTL_ENDPOINTS`. The commands that `doctor` suggests
 * use it.
 */
export const overrideEndpointsFlag: Flag = {
  name: "override-endpoints",
  kind: "stringSlice",
  preset: "",
  usage: "gRPC endpoints that take precedence over --endpoints, --discovery-srv and their environment variables",
  hidden: true,
};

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
      throw new ExitError(exitCodes.error, `${name}: ${reason} ${remedy}`);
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
