/**
 * The checks that etcd runs after reading all flags, in the same order and with the same messages, and some of our own.
 * Each returns an error message or `undefined`; the first error wins. `initial-cluster` is not checked here: a member
 * reads it only at its first start (see `state/membership/`).
 */

import { formatGoDuration } from "../lib/go-duration.ts";
import { checkBindUrls, checkHostUrls, isIp, isSecure, quote } from "../state/membership/index.ts";
import { openSslCipherName } from "./cipher-suites.ts";
import { checkDiscovery } from "./discovery-config.ts";
import { checkGates } from "./feature-gates.ts";
import type { FlagName } from "./flag-table.ts";
import type { Settings } from "./settings.ts";

interface Origin {
  /** Whether the settings come from a config file. */
  readonly isFile: boolean;
}

type Check = (settings: Settings, origin: Origin) => string | undefined;

const electionMsMax = 50_000;

/** Validates the settings, and returns the first error, if any. */
export function checkSettings(settings: Settings, origin: Origin): string | undefined {
  for (const check of checks) {
    const refusal = check(settings, origin);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

const checks: readonly Check[] = [
  checkLogging,
  (settings) => checkBindUrls(settings.urls("listen-peer-urls")),
  (settings) => checkBindUrls(settings.urls("listen-client-urls")),
  (settings) => checkBindUrls(settings.urls("listen-client-http-urls")),
  (settings) => checkBindUrls(settings.urls("listen-metrics-urls")),
  checkAdvertised,
  checkDiscovery,
  checkNameServers,
  checkTimes,
  (settings, { isFile }) =>
    !isFile && settings.isSet("listen-client-urls") && !settings.isSet("advertise-client-urls")
      ? "--advertise-client-urls is required when --listen-client-urls is set explicitly"
      : undefined,
  (settings) => {
    const mode = settings.text("auto-compaction-mode");
    if (mode === "") return "undefined auto-compaction-mode";
    return mode === "periodic" || mode === "revision" ? undefined : `unknown auto-compaction-mode ${quote(mode)}`;
  },
  checkGates,
  (settings) => {
    const pause = settings.number("compact-hash-check-time");
    return pause > 0 ? undefined : `--compact-hash-check-time must be >0 (set to ${formatGoDuration(pause)})`;
  },
  checkTlsVersions,
  checkCipherSuites,
  (settings) => checkKeyPair(settings, ["key-file", "cert-file"]),
  (settings) => checkKeyPair(settings, ["peer-key-file", "peer-cert-file"]),
  (settings) => {
    const isWanted = settings.switch("auto-tls") || settings.switch("peer-auto-tls");
    if (!isWanted || settings.number("self-signed-cert-validity") > 0) return undefined;
    return "selfSignedCertValidity is invalid,it should be greater than 0";
  },
  (settings) => checkClientIdentity(settings, { prefix: "", side: "client" }),
  (settings) => checkClientIdentity(settings, { prefix: "peer-", side: "peer" }),
  checkWorkloadIdentities,
  checkSecureUrls,
];

function checkNameServers(settings: Settings): string | undefined {
  const isServer = (text: string) => {
    const [, bracketed, plain = text] = /^(?:\[(.*)\]|([^:]*))(?::\d{1,5})?$/.exec(text) ?? [];
    return isIp(bracketed ?? plain);
  };
  const bad = settings.list("name-servers").find((text) => !isServer(text));
  return bad === undefined ? undefined : `--name-servers must hold IP addresses with or without a port (${bad})`;
}

function checkLogging(settings: Settings): string | undefined {
  const logger = settings.text("logger");
  if (logger !== "zap" && logger !== "capnslog") return `unknown logger option ${quote(logger)}`;
  const outputs = settings.list("log-outputs");
  if (outputs.length > 1 && outputs.includes("default")) return 'multi logoutput for "default" is not supported yet';
  const level = settings.text("log-level");
  if (!/^(|debug|info|warn|warning|error|dpanic|panic|fatal)$/.test(level.toLowerCase()))
    return `unrecognized level: ${quote(level)}`;
  const format = settings.text("log-format");
  if (!["", "json", "console"].includes(format)) return `unknown log format: ${format}, supported values json, console`;
  return undefined;
}

function checkAdvertised(settings: Settings): string | undefined {
  const peer = checkHostUrls(settings.urls("initial-advertise-peer-urls"));
  if (peer !== undefined)
    return (
      `--initial-advertise-peer-urls ${listed(settings, "initial-advertise-peer-urls")} must ` +
      `be "host:port" (${peer})`
    );
  const client = checkHostUrls(settings.urls("advertise-client-urls"));
  if (client === undefined) return undefined;
  const forms =
    settings.compat !== "3.7"
      ? '"host:port"'
      : 'in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"';
  return `--advertise-client-urls ${listed(settings, "advertise-client-urls")} must be ${forms} (${client})`;
}

function listed(settings: Settings, name: FlagName<"urls">): string {
  return quote(
    settings
      .urls(name)
      .map((url) => url.text)
      .join(","),
  );
}

function checkTimes(settings: Settings): string | undefined {
  const heartbeat = settings.number("heartbeat-interval");
  const election = settings.number("election-timeout");
  if (heartbeat === 0) return `--heartbeat-interval must be >0 (set to ${heartbeat}ms)`;
  if (election === 0) return `--election-timeout must be >0 (set to ${election}ms)`;
  if (5 * heartbeat > election)
    return `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${heartbeat}ms]`;
  if (election > electionMsMax)
    return `--election-timeout[${election}ms] is too long, and should be set less than ${electionMsMax}ms`;
  return undefined;
}

function checkTlsVersions(settings: Settings): string | undefined {
  const least = settings.text("tls-min-version");
  const most = settings.text("tls-max-version");
  for (const version of [least, most])
    if (!["", "TLS1.2", "TLS1.3"].includes(version))
      return `unexpected TLS version ${quote(version)} (must be one of: TLS1.2, TLS1.3)`;
  if (most !== "" && least > most) return `min version (${least}) is greater than max version (${most})`;
  if (least === "TLS1.3" && settings.list("cipher-suites").length > 0)
    return "cipher suites cannot be configured when only TLS1.3 is enabled";
  return undefined;
}

function checkCipherSuites(settings: Settings): string | undefined {
  const names = settings.list("cipher-suites");
  const unknown = names.find((name) => openSslCipherName(name) === undefined);
  if (unknown !== undefined) return `unexpected TLS cipher suite ${quote(unknown)}`;
  const isAnyLeft = names.length === 0 || names.some((name) => openSslCipherName(name) !== "");
  return isAnyLeft ? undefined : `none of the TLS cipher suites ${quote(names.join(","))} is available`;
}

function checkKeyPair(
  settings: Settings,
  [key, cert]: readonly [FlagName<"text">, FlagName<"text">],
): string | undefined {
  const keyFile = settings.text(key);
  const certFile = settings.text(cert);
  if ((keyFile === "") === (certFile === "")) return undefined;
  return `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`;
}

/**
 * Rejects a CRL or certificate allowlists, which would have no effect, when client certificates are not required. etcd
 * accepts that.
 */
function checkClientIdentity(
  settings: Settings,
  { prefix, side }: { prefix: "" | "peer-"; side: "client" | "peer" },
): string | undefined {
  if (settings.switch(`${prefix}client-cert-auth`) || settings.text(`${prefix}trusted-ca-file`) !== "")
    return undefined;
  const needs = `needs --${prefix}client-cert-auth or --${prefix}trusted-ca-file`;
  if (settings.text(`${side}-crl-file`) !== "") return `--${side}-crl-file ${needs}`;
  if (settings.list(`${side}-cert-allowed-hostname`).length > 0) return `--${side}-cert-allowed-hostname ${needs}`;
  if (settings.list(`${side}-cert-allowed-uri`).length > 0) return `--${side}-cert-allowed-uri ${needs}`;
  // The peer allowlist of common names is exempt, because it also applies to this member's outgoing connections.
  if (side === "client" && settings.list("client-cert-allowed-cn").length > 0)
    return `--client-cert-allowed-cn ${needs}`;
  return undefined;
}

function checkWorkloadIdentities(settings: Settings): string | undefined {
  if (settings.switch("client-cert-spiffe") && !settings.switch("client-cert-auth"))
    return "--client-cert-spiffe needs --client-cert-auth";

  for (const flag of ["client-cert-allowed-uri", "peer-cert-allowed-uri"] as const) {
    const bad = settings.list(flag).find((uri) => !/^[a-z][a-z0-9+.-]*:[^\s*]+$/i.test(uri));
    if (bad !== undefined)
      return `--${flag} takes whole URIs without wildcards, such as spiffe://example.org/etcd, not ${quote(bad)}`;
  }
  return undefined;
}

function checkSecureUrls(settings: Settings): string | undefined {
  const hasTls = settings.text("cert-file") !== "" || settings.switch("auto-tls");
  const clients = [...settings.urls("listen-client-urls"), ...settings.urls("listen-client-http-urls")];
  const client = clients.find(isSecure);
  if (client !== undefined && !hasTls)
    return `TLS key/cert (--cert-file, --key-file) must be provided for client url ${client.text} with HTTPS scheme`;
  const metrics = settings.urls("listen-metrics-urls").find(isSecure);
  if (metrics !== undefined && !hasTls)
    return `client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url ${metrics.text}`;
  const hasPeerTls = settings.text("peer-cert-file") !== "" || settings.switch("peer-auto-tls");
  const peer = settings.urls("listen-peer-urls").find(isSecure);
  if (peer !== undefined && !hasPeerTls)
    return `cannot listen on TLS for ${peer.address}: KeyFile and CertFile are not presented`;
  return undefined;
}
