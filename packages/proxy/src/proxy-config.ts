/**
 * The flags of `etcd grpc-proxy start`, with the names and defaults of etcd 3.7, except that `--max-send-bytes`
 * has no limit by default.
 */

import { type FlagKind, inContext, inUnit, parseFlagValue, parseSubcommandLine, splitListFlag } from "@etcd-ts/server";

/** The type of each kind of flag once it is parsed; durations are milliseconds. */
interface Values {
  readonly text: string;
  readonly switch: boolean;
  readonly signed: number;
  readonly unsigned: number;
  readonly uint32: number;
  readonly duration: number;
  readonly list: readonly string[];
}

type Row = readonly [kind: FlagKind & keyof Values, preset: string, help: string, unit?: "bytes" | "s"];

const table = {
  "listen-addr": ["text", "127.0.0.1:23790", "Address to listen on for clients."],
  endpoints: ["list", "127.0.0.1:2379", "Comma-separated endpoints of the cluster's members."],
  "advertise-client-url": ["text", "127.0.0.1:23790", "Address of this proxy to advertise to clients."],
  "resolver-prefix": ["text", "", "Key prefix under which proxies register, so that clients can list all of them."],
  "resolver-ttl": ["signed", "0", "Time to live (TTL) of this proxy's registration, in seconds.", "s"],
  namespace: ["text", "", "Prefix to add to all keys."],
  "metrics-addr": ["text", "", "Additional URL to listen on for metrics."],
  cert: ["text", "", "Client certificate file for TLS to the members."],
  key: ["text", "", "Private key file for --cert."],
  cacert: ["text", "", "Certificate authority (CA) file for verifying the members' certificates."],
  "insecure-skip-tls-verify": ["switch", "false", "Skip verification of the members' certificates (insecure)."],
  "cert-file": ["text", "", "TLS certificate file for serving clients."],
  "key-file": ["text", "", "Private key file for --cert-file."],
  "trusted-ca-file": ["text", "", "CA file for verifying client certificates (mutual TLS, mTLS)."],
  "client-crl-file": ["text", "", "Certificate revocation list (CRL) file for client certificates."],
  "tls-min-version": ["text", "TLS1.2", "Minimum TLS version: TLS1.2 or TLS1.3."],
  "tls-max-version": ["text", "", "Maximum TLS version: TLS1.2 or TLS1.3."],
  "max-send-bytes": ["signed", "0", "Maximum size of a forwarded request, in bytes (0: the members' limit).", "bytes"],
  "max-recv-bytes": ["signed", "2147483647", "Maximum size of a received message, in bytes.", "bytes"],
  "max-concurrent-streams": ["uint32", "4294967295", "Maximum number of concurrent streams per client connection."],
  "grpc-keepalive-min-time": ["duration", "5s", "Minimum interval between a client's keepalive pings."],
  "grpc-keepalive-interval": ["duration", "2h0m0s", "Idle time before a keepalive ping to a client (0: disabled)."],
  "grpc-keepalive-timeout": ["duration", "20s", "Timeout for a client's response to a keepalive ping."],
  "endpoints-auto-sync-interval": [
    "duration",
    "0s",
    "Interval for updating endpoints from the member list (0: disabled).",
  ],
  "dial-keepalive-time": [
    "duration",
    "0s",
    "Idle time before a keepalive ping to a member (0: 10s, with a 5s timeout).",
  ],
  "dial-keepalive-timeout": ["duration", "20s", "Timeout for a member's response to a keepalive ping."],
  debug: ["switch", "false", "Enable debug logging."],
  "permit-without-stream": ["switch", "false", "Send keepalive pings to members when no stream is open."],
  "data-dir": ["text", "default.proxy", "Directory for the certificate that --auto-tls generates."],
  "experimental-serializable-ordering": ["switch", "false", "Keep the revisions of serializable reads monotonic."],
  "experimental-enable-grpc-logging": ["switch", "false", "Log the method, status and duration of each gRPC call."],
  "enable-pprof": ["switch", "false", "Serve profiles at /debug/pprof/."],
  "insecure-discovery": ["switch", "false", "Accept discovered endpoints without TLS verification."],
  "discovery-srv": ["text", "", "DNS domain whose SRV records list the endpoints."],
  "discovery-srv-name": ["text", "", "Suffix of the service name in DNS SRV discovery."],
  "listen-cipher-suites": ["list", "", "Allowed TLS 1.2 cipher suites for clients, named as in Go."],
  "auto-tls": ["switch", "false", "Use a generated, self-signed certificate for client TLS."],
  "self-signed-cert-validity": ["unsigned", "1", "Validity of the --auto-tls certificate, in years."],
  "experimental-leasing-prefix": ["text", "", "Not supported by this proxy."],
} as const satisfies Record<string, Row>;

type FlagName = keyof typeof table;

/** Settings of a proxy: the parsed value of every flag. */
export type ProxyFlags = { readonly [Name in FlagName]: Values[(typeof table)[Name][0]] };

/**
 * Parses a flag value with the server's parser, by Go's rules: `True` is true, `0x10` is sixteen, `1.5h` is a duration.
 */
function parseValue(name: FlagName, text: string): ReturnType<typeof parseFlagValue> {
  const [kind, value, help, unit]: Row = table[name];
  if (kind === "list") return splitListFlag(text);

  return parseFlagValue({ name, kind, value, help, status: "ready" }, inUnit(unit, text), "3.7");
}

const defaults = Object.fromEntries(
  Object.entries(table).map(([name, [, text]]) => [name, parseValue(name as FlagName, text)]),
) as ProxyFlags;

/** Returns the flags with their defaults and descriptions, as `--help` prints them. */
export function proxyUsage(): string {
  const lines = Object.entries(table).map(([name, [kind, text, help]]) => {
    const preset = kind === "switch" ? "" : ` (default ${JSON.stringify(text)})`;
    return `  --${name}${preset}\n    ${help}`;
  });
  return `Usage:\n  etcd grpc-proxy start [flags]\n\nFlags:\n${lines.join("\n")}\n`;
}

/**
 * Parses the words after `etcd grpc-proxy`. Flags may precede the command, and a repeated list flag adds to the list,
 * as in etcd.
 */
export function parseProxyFlags(words: readonly string[], warn?: (line: string) => void): ProxyFlags | "help" {
  const given: Record<string, unknown> = {};
  const asked = parseSubcommandLine(words, {
    command: "etcd grpc-proxy",
    isFlag: isFlagName,
    isSwitch: (name) => table[name][0] === "switch",
    warn,
    set(name, text) {
      const value = inContext(`invalid argument ${JSON.stringify(text)} for "--${name}" flag`, () =>
        parseValue(name, text),
      );
      given[name] = Array.isArray(given[name]) ? [given[name], value].flat() : value;
    },
  });
  if (asked !== "start") return "help";

  const flags: ProxyFlags = { ...defaults, ...given };
  if (flags["client-crl-file"] !== "" && flags["trusted-ca-file"] === "")
    warn?.("--client-crl-file has no effect without --trusted-ca-file: clients need no certificate");

  const problem = problemOf(flags);
  if (problem !== undefined) throw new Error(problem);
  return flags;
}

function isFlagName(name: string): name is FlagName {
  return Object.hasOwn(table, name);
}

function problemOf(flags: ProxyFlags): string | undefined {
  const ttl = flags["resolver-ttl"];
  if (flags["resolver-prefix"] !== "" && ttl < 1) return `invalid resolver-ttl ${ttl}`;
  if (flags["resolver-prefix"] === "" && ttl > 0) return 'invalid resolver-prefix ""';
  // Reject the flag: Go proxies with the same leasing prefix cache reads, and would miss the writes of a proxy that
  // ignored it.
  if (flags["experimental-leasing-prefix"] !== "")
    return "--experimental-leasing-prefix is not supported by this proxy";
  return tlsProblemOf(flags);
}

function tlsProblemOf(flags: ProxyFlags): string | undefined {
  const { "tls-min-version": least, "tls-max-version": most, "cert-file": cert, "key-file": key } = flags;
  const version = [least, most].find((text) => !/^(TLS1\.[23])?$/.test(text));
  if (version !== undefined) return `unexpected TLS version "${version}"`;
  if (most !== "" && least > most) return `min version (${least}) is greater than max version (${most})`;
  if (least === "TLS1.3" && flags["listen-cipher-suites"].length > 0)
    return "cipher suites cannot be configured when only TLS1.3 is enabled";

  const years = flags["self-signed-cert-validity"];
  if (flags["auto-tls"] && years === 0) return "selfSignedCertValidity is invalid,it should be greater than 0";

  // A CA file implies client certificate authentication, which needs TLS, and thus a certificate and a key.
  const isWanted = cert !== "" || key !== "" || flags["trusted-ca-file"] !== "";
  if (isWanted && (cert === "" || key === ""))
    return `KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`;
  return undefined;
}
