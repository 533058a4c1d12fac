/** The addresses, certificates and limits of the proxy's listeners, from the flags. */
import type { ProxyTls } from "@etcd-ts/server/node";
import type { WireLimits } from "@etcd-ts/wire";
import { withoutBrackets } from "@etcd-ts/wire/node";
import type { ProxyFlags } from "../proxy-config.ts";

/** The value used for a limit of 0, which means unlimited. */
const int32Max = 2 ** 31 - 1;

/** The address of one listener, and its certificates. */
export interface ListenSettings {
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket, which replaces the host and the port. */
  readonly path?: string;
  readonly tls: ProxyTls;
}

/** Returns the settings of the listener for clients. Throws if its address has no port. */
export function clientListenerOf(flags: ProxyFlags): ListenSettings {
  return { ...parseAddress(flags["listen-addr"]), tls: serverTls(flags) };
}

/** Returns the settings of the listener for `--metrics-addr`, if that is set. Its scheme decides on TLS. */
export function metricsListenerOf(flags: ProxyFlags): ListenSettings | undefined {
  const url = flags["metrics-addr"];
  if (url === "") return undefined;

  // Parse with a regular expression, because `URL` would reject an empty host and drop a default port.
  const [, scheme = "http", rest = ""] = /^(?:(\w+):\/\/)?(.*)$/.exec(url) ?? [];
  const isSecure = /^(https|unixs)$/i.test(scheme);
  const tls = { ...serverTls(flags), ...(!isSecure && { certFile: "", keyFile: "", autoTls: false }) };

  if (/^unixs?$/i.test(scheme)) return { host: "localhost", port: 0, path: rest, tls };
  return { ...parseAddress(rest.replace(/[/?#].*/, "")), tls };
}

/** Returns the limits of the clients' connections. */
export function limitsOf(flags: ProxyFlags): Partial<WireLimits> {
  const orNever = (milliseconds: number): number => (milliseconds <= 0 ? Number.POSITIVE_INFINITY : milliseconds);
  // Apply the send limit to incoming requests too, so that a request that is too large to forward is refused before it
  // is received.
  const sizeLimits = [flags["max-recv-bytes"], flags["max-send-bytes"]].filter((bytes) => bytes > 0);

  return {
    messageSizeMax: Math.min(int32Max, ...sizeLimits),
    streamCountMax: Math.min(int32Max, flags["max-concurrent-streams"] || int32Max),
    pingIntervalMinMs: flags["grpc-keepalive-min-time"],
    keepaliveIntervalMs: Math.max(1_000, orNever(flags["grpc-keepalive-interval"])),
    keepaliveTimeoutMs: orNever(flags["grpc-keepalive-timeout"]),
  };
}

function parseAddress(address: string): Pick<ListenSettings, "host" | "port"> {
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(address) ?? [];
  if (port === "") throw new Error(`address ${address}: missing port in address`);
  return { host: withoutBrackets(host) || "::", port: Number(port) };
}

function serverTls(flags: ProxyFlags): ProxyTls {
  return {
    certFile: flags["cert-file"],
    keyFile: flags["key-file"],
    trustedCaFile: flags["trusted-ca-file"],
    crlFile: flags["client-crl-file"],
    autoTls: flags["auto-tls"],
    selfSignedValidityYears: flags["self-signed-cert-validity"],
    fixturesDir: `${flags["data-dir"]}/fixtures/proxy`,
    cipherSuites: flags["listen-cipher-suites"],
    minVersion: flags["tls-min-version"] === "TLS1.3" ? "TLS1.3" : "TLS1.2",
    maxVersion: flags["tls-max-version"] === "TLS1.2" ? "TLS1.2" : "TLS1.3",
  };
}
