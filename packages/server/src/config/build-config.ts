/**
 * Turns validated settings into the typed `ServerConfig`. It applies defaults that depend on other flags, converts
 * units, and logs warnings (etcd's and this server's own) about questionable settings.
 */

import { localPathOf } from "../lib/file-url.ts";
import { parseGoDuration } from "../lib/go-duration.ts";
import type { LogLevel, TlsConfig, TlsVersion } from "../ports/index.ts";
import { isIp, quote } from "../state/membership/index.ts";
import { readAudit } from "./audit-config.ts";
import { parseAuthToken } from "./auth-token.ts";
import { readAutopilot } from "./autopilot-config.ts";
import { readBackup } from "./backup-config.ts";
import { openSslCipherName } from "./cipher-suites.ts";
import { compats, findCompat, isLegacy, reportedVersions } from "./compat.ts";
import { ConfigError } from "./config-error.ts";
import { discovers, joins, readDiscovery } from "./discovery-config.ts";
import type { Environment } from "./environment.ts";
import { noteGates, readFeatures } from "./feature-gates.ts";
import type { FlagName } from "./flag-table.ts";
import { readInitialRoot } from "./initial-root-config.ts";
import { readJoin, readPeerAuth } from "./join-config.ts";
import { readJournal } from "./journal-config.ts";
import { listenUrls } from "./listen-urls.ts";
import { readLogRotation } from "./log-rotation.ts";
import { readReplica } from "./replica-config.ts";
import type { AutoCompaction, ClientListenUrl, LogConfig, ServerConfig } from "./server-config.ts";
import type { Settings } from "./settings.ts";
import { readTracing } from "./tracing-config.ts";
import { unmetProtections } from "./unmet-protections.ts";
import { readWitnessUrl } from "./witness-config.ts";

/** Minimum interval of watch progress notifications. As in etcd, a shorter interval is raised to this value. */
const progressIntervalMsMin = 100;

const gib = 2 ** 30;
const quotaBytesDefault = 2 * gib;
const quotaBytesAdvised = 8 * gib;
const requestBytesAdvised = 10 * 2 ** 20;
/**
 * Upper bound of `--max-request-bytes`: half the maximum WAL record size, because a request is wrapped and may be
 * batched.
 */
const requestBytesMax = 128 * 2 ** 20;
const hourMs = 3_600_000;
const bcryptCostDefault = 10;

interface BuildOptions {
  readonly env: Environment;
  readonly warn: (line: string) => void;
  /** This host's externally reachable address, for members that listen on 0.0.0.0; undefined if it is unknown. */
  readonly defaultHost: string | undefined;
  /** Whether the process prints a greeting, with its name and data directory, in place of its routine log. */
  readonly greets: boolean;
}

/**
 * Returns the configuration. Throws for values that only this step validates, such as compaction, dialects and
 * backup settings.
 */
export function buildConfig(settings: Settings, options: BuildOptions): ServerConfig {
  // These readers may refuse a setting, so they run before the warnings about the others.
  const checked = {
    autoCompaction: readAutoCompaction(settings, options.warn),
    listenClientUrls: readDialects(settings, "listen-client-urls"),
    listenClientHttpUrls: readDialects(settings, "listen-client-http-urls"),
    authToken: parseAuthToken(settings.text("auth-token")),
    log: readLog(settings, options),
    tracing: readTracing(settings),
    journal: readJournal(settings, options.warn),
    backup: readBackup(settings),
    replica: readReplica(settings),
    ...readAutopilot(settings),
    join: readJoin(settings, options.warn),
    witnessUrl: readWitnessUrl(settings),
    initialRoot: readInitialRoot(settings, options),
  };
  refuseStrayQuery(settings);
  noteDoubts(settings, options);
  return {
    ...checked,
    ...readMember(settings, options),
    ...readCluster(settings, options),
    ...readLimits(settings, options),
    ...readTimes(settings),
    ...readChecks(settings),
    clientTls: readTls(settings, "client"),
    peerTls: {
      ...readTls(settings, "peer"),
      skipClientSanVerification: settings.switch("peer-skip-client-san-verification"),
    },
    audit: readAudit(settings),
    peerAuth: readPeerAuth(settings),
  };
}

function readMember(settings: Settings, { warn, greets }: BuildOptions) {
  if (settings.text("data-dir") === "" && !greets) warn(`'data-dir' was empty; using default: ${dataDirOf(settings)}`);
  return {
    compat: settings.compat,
    isExact: settings.isSet("compat") || settings.compat !== "3.7",
    isDataDirDefault: settings.text("data-dir") === "",
    reportedVersion: reportedVersions[settings.compat],
    name: settings.text("name"),
    dataDir: dataDirOf(settings),
    walDir: settings.text("wal-dir") || undefined,
    snapshotCount: settings.number("snapshot-count") || (settings.compat === "3.4" ? 100_000 : 10_000),
    snapshotCatchupEntries: settings.number("snapshot-catchup-entries") || 5000,
    catchesUpFromWal: !settings.isSet("snapshot-catchup-entries"),
    maxSnapshots: settings.number("max-snapshots"),
    maxWals: settings.number("max-wals"),
    preVote: settings.switch("pre-vote"),
    initialElectionTickAdvance: settings.switch("initial-election-tick-advance"),
    listenPeerUrls: listenUrls(settings, "listen-peer-urls"),
    listenMetricsUrls: listenUrls(settings, "listen-metrics-urls"),
    enableGrpcGateway: settings.switch("enable-grpc-gateway"),
    enableV2: settings.switch("enable-v2"),
    modules: settings.switch("modules"),
    nameServers: settings.list("name-servers"),
    localPeerAddress: localPeerAddress(settings),
    cors: settings.list("cors"),
    hostWhitelist: settings.list("host-whitelist"),
    metrics: settings.text("metrics") === "extensive" ? ("extensive" as const) : ("basic" as const),
    features: readFeatures(settings),
    enablePprof: settings.switch("enable-pprof"),
    enableDashboard: settings.switch("enable-dashboard"),
    dashboardTitle: settings.text("dashboard-title"),
    dashboardReadOnly: settings.switch("dashboard-read-only"),
    clientCertSpiffe: settings.switch("client-cert-spiffe"),
    unsafeAuthV3Only: settings.switch("unsafe-auth-v3-only"),
    unsafeNoFsync: settings.switch("unsafe-no-fsync"),
  };
}

/** Returns the first advertised peer IP that is not loopback or unspecified, if `SetMemberLocalAddr` is enabled. */
function localPeerAddress(settings: Settings): string | undefined {
  if (settings.gates("feature-gates").get("SetMemberLocalAddr") !== true) return undefined;
  const hosts = settings.urls("initial-advertise-peer-urls").map(({ host }) => host);
  return hosts.find((host) => isIp(host) && !/^(127\.|[0:.]*1?$)/.test(host));
}

function dataDirOf(settings: Settings): string {
  return settings.text("data-dir") || `${settings.text("name")}.etcd`;
}

function readCluster(settings: Settings, options: BuildOptions) {
  const peers = advertised(settings, { kind: "peer", ...options });
  // As in etcd, a custom name makes --initial-cluster default to `name=peer-url`. A custom peer URL alone does not.
  const isOwn =
    settings.text("name") !== "default" || peers[0] !== settings.urls(advertiseFlags.peer.advertise)[0]?.text;
  const fromName = !settings.isSet("initial-cluster") && (isOwn || isLegacy(settings.compat));
  const ownEntry = peers.map((url) => `${settings.text("name")}=${url}`).join(",");
  const initialCluster = fromName ? ownEntry : settings.text("initial-cluster");
  return {
    advertisePeerUrls: peers,
    advertiseClientUrls: advertised(settings, { kind: "client", ...options }),
    initialCluster: discovers(settings) ? "" : initialCluster,
    discovery: readDiscovery(settings),
    initialClusterState: joins(settings) ? "existing" : (settings.text("initial-cluster-state") as "new" | "existing"),
    initialClusterToken: settings.text("initial-cluster-token"),
    forceNewCluster: settings.switch("force-new-cluster"),
    forgetsData: settings.switch("forget-data"),
    legacyCluster: {
      activeSize: settings.number("active-size"),
      removeDelayMs: settings.number("remove-delay"),
      syncIntervalMs: settings.number("sync-interval"),
    },
    strictReconfigCheck: settings.switch("strict-reconfig-check"),
    maxLearners: settings.number("max-learners"),
  };
}

const advertiseFlags = {
  peer: { advertise: "initial-advertise-peer-urls", listen: "listen-peer-urls", fallback: "http://localhost:2380" },
  client: { advertise: "advertise-client-urls", listen: "listen-client-urls", fallback: "http://localhost:2379" },
} as const;

/** Returns the advertised URLs. The default is replaced by this machine's address if the member listens on 0.0.0.0. */
function advertised(settings: Settings, { kind, defaultHost }: BuildOptions & { kind: "peer" | "client" }): string[] {
  const flags = advertiseFlags[kind];
  const urls = settings.urls(flags.advertise).map((url) => url.text);
  const listen = settings.urls(flags.listen)[0];
  const replace = defaultHost !== undefined && listen?.host === "0.0.0.0";
  return replace && urls.length === 1 && urls[0] === flags.fallback ? [`http://${defaultHost}:${listen.port}`] : urls;
}

function readLimits(settings: Settings, { warn }: BuildOptions) {
  const quota = settings.number("quota-backend-bytes");
  const cost = settings.number("bcrypt-cost");
  const costIsValid = cost >= 4 && cost <= 31;
  if (!costIsValid) warn(`use default bcrypt cost instead of the invalid given cost: ${cost}`);
  return {
    quotaBackendBytes: quota < 0 ? undefined : quota || quotaBytesDefault,
    autoDefrag: settings.switch("auto-defrag"),
    autoDisarmNospace: settings.switch(
      settings.isSet("auto-disarm-nospace") ? "auto-disarm-nospace" : "early-compaction",
    ),
    earlyCompaction: settings.switch("early-compaction"),
    memoryLimit: settings.memory("memory-limit"),
    ioThreads: settings.threads("io-threads"),
    maxTxnOps: settings.number("max-txn-ops"),
    maxRequestBytes: Math.min(settings.number("max-request-bytes"), requestBytesMax),
    maxConcurrentStreams: settings.number("max-concurrent-streams"),
    compactionBatchLimit: Math.max(0, settings.number("compaction-batch-limit")) || 1000,
    authTokenTtlSeconds: settings.number("auth-token-ttl"),
    bcryptCost: costIsValid ? cost : bcryptCostDefault,
  };
}

/**
 * Reads the settings of the corruption and downgrade checks. The gates `InitialCorruptCheck` and `CompactHashCheck`
 * override the corresponding flags of 3.4 and 3.5.
 */
function readChecks(settings: Settings) {
  const gates = settings.gates("feature-gates");
  const isOn = (gate: string, flag: FlagName<"switch">) => gates.get(gate) ?? settings.switch(flag);
  return {
    initialCorruptCheck: isOn("InitialCorruptCheck", "experimental-initial-corrupt-check"),
    downgradeCheckMs: settings.number("downgrade-check-time"),
    corruptCheckMs: settings.number("corrupt-check-time"),
    compactHashCheckMs: isOn("CompactHashCheck", "experimental-compact-hash-check-enabled")
      ? settings.number("compact-hash-check-time")
      : 0,
  };
}

function readTimes(settings: Settings) {
  const progressMs = settings.number("watch-progress-notify-interval");
  return {
    heartbeatMs: settings.number("heartbeat-interval"),
    electionMs: settings.number("election-timeout"),
    keepAlive: {
      minTimeMs: settings.number("grpc-keepalive-min-time"),
      intervalMs: settings.number("grpc-keepalive-interval"),
      timeoutMs: settings.number("grpc-keepalive-timeout"),
    },
    compactionSleepMs: settings.number("compaction-sleep-interval") || 10,
    warningApplyMs: settings.number("warning-apply-duration"),
    warningUnaryRequestMs: settings.number("warning-unary-request-duration") || 300,
    watchProgressNotifyIntervalMs: progressMs > 0 ? Math.max(progressMs, progressIntervalMsMin) : 600_000,
  };
}

/**
 * Reads the retention: a bare number means hours or revisions, depending on the mode. Periodic mode also accepts a
 * duration.
 */
function readAutoCompaction(settings: Settings, warn: BuildOptions["warn"]): AutoCompaction {
  const text = settings.text("auto-compaction-retention") || "0";
  const isRevision = settings.text("auto-compaction-mode") === "revision";
  const count = /^\+?\d+$/.test(text) ? Number(text) : undefined;
  if (isRevision && count !== undefined)
    return count > 0 ? { mode: "revision", retentionRevisions: count } : { mode: "off" };

  const retentionMs = count === undefined ? parseGoDuration(text) : count * hourMs;
  if (retentionMs === undefined || retentionMs < 0)
    throw new ConfigError(`error parsing CompactionRetention: time: invalid duration ${quote(text)}`);

  if (isRevision) {
    // etcd takes the duration's nanoseconds as the number of revisions to keep, so in practice it never compacts
    // either.
    warn(`auto compaction is off: --auto-compaction-mode revision takes a number, not ${quote(text)}`);
    return { mode: "off" };
  }
  return retentionMs > 0 ? { mode: "periodic", retentionMs } : { mode: "off" };
}

function readDialects(settings: Settings, flag: FlagName<"urls">): ClientListenUrl[] {
  const urls: ClientListenUrl[] = [];
  for (const url of listenUrls(settings, flag)) {
    const unknown = [...url.query.keys()].find((key) => key !== "dialect");
    if (unknown !== undefined) throw new ConfigError(`unknown parameter ${quote(unknown)} in --${flag} ${url.text}`);
    const wanted = url.query.get("dialect") ?? settings.compat;
    const dialect = findCompat(wanted);
    if (dialect === undefined)
      throw new ConfigError(
        `dialect ${quote(wanted)} of --${flag} ${url.text} is not available in this server (${compats.join(", ")})`,
      );
    urls.push({ ...url, dialect });
  }
  return urls;
}

/**
 * Throws if a peer or metrics listen URL has a query string, which would be ignored: only client URLs take
 * `?dialect=`.
 */
function refuseStrayQuery(settings: Settings): void {
  for (const flag of ["listen-peer-urls", "listen-metrics-urls"] as const) {
    const url = settings.urls(flag).find((one) => one.query.size > 0);
    if (url !== undefined) throw new ConfigError(`unexpected parameters in --${flag} ${url.text}`);
  }
}

function readTls(settings: Settings, side: "client" | "peer"): TlsConfig {
  const prefix = side === "peer" ? "peer-" : "";
  return {
    certFile: settings.text(`${prefix}cert-file`),
    keyFile: settings.text(`${prefix}key-file`),
    clientCertFile: settings.text(`${prefix}client-cert-file`),
    clientKeyFile: settings.text(`${prefix}client-key-file`),
    trustedCaFile: settings.text(`${prefix}trusted-ca-file`),
    crlFile: settings.text(`${side}-crl-file`),
    clientCertAuth: settings.switch(`${prefix}client-cert-auth`),
    allowedHostnames: settings.list(`${side}-cert-allowed-hostname`),
    allowedCommonNames: settings.list(`${side}-cert-allowed-cn`),
    allowedUris: settings.list(`${side}-cert-allowed-uri`),
    usesSpiffe: side === "client" && settings.switch("client-cert-spiffe"),
    autoTls: settings.switch(`${prefix}auto-tls`),
    selfSignedValidityYears: settings.number("self-signed-cert-validity"),
    cipherSuites: settings.list("cipher-suites").flatMap((name) => openSslCipherName(name) || []),
    minVersion: tlsVersion(settings.text("tls-min-version"), "TLSv1.2"),
    maxVersion: tlsVersion(settings.text("tls-max-version"), "TLSv1.3"),
    fixturesDir: `${dataDirOf(settings)}/fixtures/${side}`,
  };
}

function tlsVersion(text: string, otherwise: TlsVersion): TlsVersion {
  if (text === "") return otherwise;
  return text === "TLS1.3" ? "TLSv1.3" : "TLSv1.2";
}

function readLog(settings: Settings, { greets }: BuildOptions): LogConfig {
  const given = settings.list("log-outputs").map(logOutputOf);
  const outputs = given.length > 0 ? given : ["stderr"];
  const rotation = readLogRotation(settings, outputs);
  if (greets) return { level: "warn", format: "terminal", outputs, ...(rotation && { rotation }) };

  const isCapnslog = settings.text("logger") === "capnslog";
  return {
    level: settings.switch("debug") ? "debug" : logLevelOf(settings.text("log-level")),
    format: isCapnslog || settings.text("log-format") === "console" ? "console" : "json",
    outputs,
    ...(rotation && { rotation }),
  };
}

/** Resolves `default` and `file://` URLs, which etcd's logger accepts besides paths. */
function logOutputOf(text: string): string {
  if (text === "default") return "stderr";

  const [, path] = /^file:(?:\/\/(?:localhost)?)?(\/(?!\/).*)$/i.exec(text) ?? [];
  try {
    return path === undefined ? text : localPathOf(decodeURIComponent(path));
  } catch {
    // The URL has a malformed percent escape. Return it unchanged, so that opening the log output reports the error.
    return text;
  }
}

const levelAliases: Readonly<Record<string, LogLevel>> = { "": "info", warning: "warn", dpanic: "panic" };

function logLevelOf(text: string): LogLevel {
  const name = text.toLowerCase();
  return levelAliases[name] ?? (name as LogLevel);
}

function noteDoubts(settings: Settings, { warn, greets }: BuildOptions): void {
  if (settings.isSet("max-snapshots") && settings.compat !== "3.4")
    warn("--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.");
  if (settings.isSet("v2-deprecation") && settings.compat !== "3.4") {
    const fate = "is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input";
    warn(`--v2-deprecation ${fate}.`);
  }
  if (settings.number("bootstrap-defrag-threshold-megabytes") > 0)
    warn(
      "Skipping defragmentation at startup: free pages are reused; run `etcdctl defrag` to shrink the database file",
    );
  if (settings.text("name") === "default" && !greets)
    warn("it isn't recommended to use default name, please set a value for --name. Members need different names.");
  const quota = settings.number("quota-backend-bytes");
  if (quota > quotaBytesAdvised)
    warn(`quota exceeds the maximum value: ${quota} bytes, the recommended maximum is ${quotaBytesAdvised}`);
  const request = settings.number("max-request-bytes");
  if (request > requestBytesAdvised)
    warn(`exceeded recommended request limit: ${request} bytes, the recommended maximum is ${requestBytesAdvised}`);
  if (request > requestBytesMax)
    warn(
      `requests of more than ${requestBytesMax} bytes are rejected despite --max-request-bytes: ` +
        "the WAL cannot store larger entries",
    );
  noteGates(settings, warn);
  for (const [flag, needed] of [
    ["discovery-srv-name", "discovery-srv"],
    ["discovery-proxy", "discovery"],
  ] as const)
    if (settings.text(flag) !== "" && settings.text(needed) === "") warn(`--${flag} has no effect without --${needed}`);
  if (!["basic", "extensive"].includes(settings.text("metrics")))
    warn(`unknown --metrics ${JSON.stringify(settings.text("metrics"))} (must be basic or extensive); using basic`);
  for (const name of settings.list("cipher-suites"))
    if (openSslCipherName(name) === "")
      warn(`ignoring cipher suite ${name}: it is insecure, and OpenSSL no longer supports it`);
  if (settings.switch("unsafe-no-fsync")) warn("--unsafe-no-fsync is set: a crash loses acknowledged writes");
  for (const warning of unmetProtections(settings)) warn(warning);
}
