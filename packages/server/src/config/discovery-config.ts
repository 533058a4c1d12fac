/**
 * The `--discovery…` flags: at most one method to discover a cluster's initial members, and its settings. Conflicts are
 * rejected with etcd's messages, which name the flags of the emulated release.
 */
import type { FlagName } from "./flag-table.ts";
import type { Settings } from "./settings.ts";

/** How the initial members are discovered when there is no `--initial-cluster`. */
export type DiscoveryConfig =
  | { readonly kind: "srv"; readonly domain: string; readonly serviceName: string }
  | {
      readonly kind: "v2";
      readonly url: string;
      readonly proxy: string;
      readonly fallsBack: boolean;
      /** The peers that a pre-2.0 machine contacts when the discovery service is unavailable. */
      readonly peers: readonly string[];
    }
  /** Join a running cluster through some of its members. */
  | { readonly kind: "peers"; readonly urls: readonly string[] }
  | V3DiscoveryConfig;

/** Discovery through the v3 key space of another cluster. */
export interface V3DiscoveryConfig {
  readonly kind: "v3";
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  readonly insecureTransport: boolean;
  readonly insecureSkipTlsVerify: boolean;
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly user: string;
  readonly password: string;
}

/** Returns whether a flag requests discovery of the initial members. */
export function discovers(settings: Settings): boolean {
  const { url, domain, endpoints } = readWays(settings);
  return url !== "" || domain !== "" || endpoints.length > 0 || joins(settings);
}

/** Returns whether the member joins a running cluster through `--peers`, as releases before 2.0 did. */
export function joins(settings: Settings): boolean {
  return settings.list("peers").length > 0 && settings.text("discovery") === "";
}

/** Returns the selected discovery method, if any. */
export function readDiscovery(settings: Settings): DiscoveryConfig | undefined {
  const { url, domain, endpoints } = readWays(settings);
  if (domain !== "") return { kind: "srv", domain, serviceName: settings.text("discovery-srv-name") };
  if (url !== "") {
    const fallsBack = settings.text("discovery-fallback") === "proxy";
    return { kind: "v2", url, proxy: settings.text("discovery-proxy"), fallsBack, peers: peersOf(settings) };
  }
  if (endpoints.length > 0) return readV3(settings, endpoints);
  return joins(settings) ? { kind: "peers", urls: peersOf(settings) } : undefined;
}

/**
 * Returns `--peers` as URLs. A bare `host:port`, as old releases took it, gets `https` if `--peer-cert-file` is set, or
 * else `http`.
 */
function peersOf(settings: Settings): string[] {
  const scheme = settings.text("peer-cert-file") === "" ? "http" : "https";
  return settings.list("peers").map((peer) => (peer.includes("://") ? peer : `${scheme}://${peer.trim()}`));
}

/** Returns the first conflict among the discovery flags, if any. */
export function checkDiscovery(settings: Settings): string | undefined {
  const { url, domain, endpoints } = readWays(settings);
  const static_ = settings.isSet("initial-cluster") && settings.text("initial-cluster") !== "";
  const chosen = [static_, url !== "", domain !== "", endpoints.length > 0].filter((one) => one).length;
  if (chosen > 1) return `multiple discovery or bootstrap flags are set. Choose one of ${waysOf(settings, url)}`;
  const hasToken = settings.text("discovery-token") !== "";
  if (hasToken !== endpoints.length > 0) return "both --discovery-token and --discovery-endpoints must be set";
  if (endpoints.some((one) => one.trim() === "")) return "--discovery-endpoints must not contain empty endpoints";
  // As in etcd, reject --discovery-srv-name by itself, which would otherwise bootstrap a cluster of one member.
  if (domain === "" && settings.text("discovery-srv-name") !== "" && !settings.isSet("initial-cluster"))
    return "--discovery-srv-name needs --discovery-srv";
  const certFile = settings.text("discovery-cert");
  const keyFile = settings.text("discovery-key");
  if ((certFile === "") !== (keyFile === ""))
    return `--discovery-cert and --discovery-key must both be present[key: ${keyFile}, cert: ${certFile}]`;
  const hasName = settings.text("discovery-user") !== "" || settings.text("discovery-password") === "";
  return hasName ? undefined : "--discovery-password needs --discovery-user";
}

function readWays(settings: Settings) {
  return {
    url: settings.text("discovery"),
    domain: settings.text("discovery-srv"),
    endpoints: settings.list("discovery-endpoints"),
  };
}

/**
 * Lists a release's bootstrap flags for an error message. 3.7 has no v2 discovery, so it lists "discovery" only if that
 * is set.
 */
function waysOf({ compat }: Settings, url: string): string {
  if (compat !== "3.7") return '"initial-cluster", "discovery" or "discovery-srv"';
  if (url === "") return '"initial-cluster", "discovery-endpoints" or "discovery-srv"';
  return '"initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"';
}

function readV3(settings: Settings, endpoints: readonly string[]): V3DiscoveryConfig {
  const written = settings.text("discovery-user");
  const colon = written.indexOf(":");
  const password = settings.text("discovery-password");
  // A timeout of zero or less would fail every attempt, so it means no timeout.
  const timeoutMs = (name: FlagName<"duration">) =>
    settings.number(name) > 0 ? settings.number(name) : Number.POSITIVE_INFINITY;
  const splits = password === "" && colon >= 0;
  return {
    kind: "v3",
    token: settings.text("discovery-token"),
    endpoints,
    dialTimeoutMs: timeoutMs("discovery-dial-timeout"),
    requestTimeoutMs: timeoutMs("discovery-request-timeout"),
    keepAliveMs: settings.number("discovery-keepalive-time"),
    keepAliveTimeoutMs: timeoutMs("discovery-keepalive-timeout"),
    insecureTransport: settings.switch("discovery-insecure-transport"),
    insecureSkipTlsVerify: settings.switch("discovery-insecure-skip-tls-verify"),
    certFile: settings.text("discovery-cert"),
    keyFile: settings.text("discovery-key"),
    caFile: settings.text("discovery-cacert"),
    user: splits ? written.slice(0, colon) : written,
    password: splits ? written.slice(colon + 1) : password,
  };
}
