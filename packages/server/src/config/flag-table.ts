/**
 * Every flag of `etcd`, one row each: name, kind, default, help, and how far this server supports it. The parsers of
 * the command line, the environment and the config file, and `--help`, all read this table.
 * Source: `etcd --help` and the flag set of etcd 3.7.1, the help of 3.4.23 for the older names.
 *
 * `ready`: works. `inert`: accepted, but has no effect in this server; a value other than the default logs a warning.
 * `later`: not implemented. Any value but the default is an error, because ignoring it would affect access control or
 * data placement. When a feature lands, its row's status is the one thing to change.
 */
export type FlagStatus = "ready" | "inert" | "later";

/**
 * How a value is read: `text`; `switch` (Go's booleans); `unsigned`, `signed` (64 bit) and `uint32` integers;
 * `duration`; `urls`; `origins` (urls or `*`); `list` (commas, in order); `set` (commas, sorted, unique; of `choices`,
 * if there are any); `choice` of `choices`; `gates` (Name=bool); `memory` (a size, `auto` or `off`); `threads` (a count
 * or `auto`); `ignored` (a 0.4 switch).
 */
export type FlagKind =
  | "text"
  | "switch"
  | "unsigned"
  | "signed"
  | "uint32"
  | "duration"
  | "urls"
  | "origins"
  | "list"
  | "set"
  | "choice"
  | "gates"
  | "memory"
  | "threads"
  | "ignored";

/** One flag with its default and help text. */
export interface FlagRow<Name extends string = string, Kind extends FlagKind = FlagKind> {
  readonly name: Name;
  readonly kind: Kind;
  /** The default, in command-line syntax. */
  readonly value: string;
  readonly help: string;
  readonly status: FlagStatus;
  /** The unit of an integer flag. Such a flag also takes a size such as `8GiB`, or a duration such as `5m`. */
  readonly unit?: "bytes" | "MiB" | "ms" | "s";
  /**
   * Set if the flag applies only to Raft. A server with `--journal-url` ignores a flag that only tunes Raft, because
   * manifests often set it, and refuses one that requests something that it cannot do.
   */
  readonly onJournal?: "ignored" | "refused";
  /** Set for an `inert` flag that logs its own warning instead of the generic one. */
  readonly hasOwnWarning?: true;
  readonly choices?: readonly string[];
  /**
   * A value of this flag that etcd 3.7 no longer accepts. It is an error only on the command line, because config files
   * and environments often list all of 3.5's defaults.
   */
  readonly pastChoice?: string;
  /** The key in the config file, if it differs from the flag's name. */
  readonly file?: string;
  /** The default under `--compat 3.4`, where it differs. */
  readonly value34?: string;
  /** The default under `--compat 2.3`, where it differs from that of 3.4. */
  readonly value23?: string;
  /** The default under `--compat` 0.2 to 0.4, where it differs from that of 2.3. */
  readonly value04?: string;
  /**
   * Whether the flag was removed from etcd by 3.7. It is accepted here because manifests and systemd units for older
   * releases use it.
   */
  readonly isOld?: true;
  /** Whether the flag exists only when a release before 2.0 is emulated. */
  readonly only04?: true;
  /** The flag's current name, if this row is a deprecated alias. */
  readonly twinOf?: string;
}

/** Flags that `--help` shows under one title. */
export interface FlagGroup {
  readonly title: string;
  readonly rows: readonly FlagRow[];
}

type Extra = Partial<Omit<FlagRow, "name" | "kind" | "value" | "help">>;

function row<Name extends string, Kind extends FlagKind>(
  name: Name,
  kind: Kind,
  value: string,
  help: string,
  extra: Extra = {},
): FlagRow<Name, Kind> {
  return { name, kind, value, help, status: "ready", ...extra };
}

const later = { status: "later" } as const;
const inert = { status: "inert" } as const;
const inClientTls = (key: string) => ({ file: `client-transport-security.${key}` });
const inPeerTls = (key: string) => ({ file: `peer-transport-security.${key}` });
const inDiscovery = (key: string) => ({ file: `discovery-config.${key}` });
const tunesRaft = { onJournal: "ignored" } as const;
const needsRaft = { onJournal: "refused" } as const;
const isOld = { isOld: true } as const;

/**
 * The default client URLs of old releases. 0.2 to 0.4 used ports 4001 (clients) and 7001 (peers); 2.3 listened on both
 * the old and the new ports.
 */
const clientPorts = {
  value23: "http://localhost:2379,http://localhost:4001",
  value04: "http://127.0.0.1:4001",
} as const;
const peerPorts = { value23: "http://localhost:2380,http://localhost:7001", value04: "http://127.0.0.1:7001" } as const;

/** The largest stream limit that HTTP/2 can express: effectively unlimited. */
const uint32Max = "4294967295";

const member = {
  title: "Member",
  rows: [
    row("name", "text", "default", "Human-readable name of this member. Must be unique in the cluster."),
    row("data-dir", "text", "", "Path to the data directory (default: NAME.etcd)."),
    row(
      "wal-dir",
      "text",
      "",
      "Path to a dedicated directory for the write-ahead log (WAL), for example on a separate disk.",
      tunesRaft,
    ),
    row(
      "paths-relative-to-config-file",
      "switch",
      "false",
      "In a config file: resolve relative paths from the file's folder instead of the working directory. " +
        "Applies to the …-file and …-dir settings, discovery certificates and log files.",
    ),
    row("snapshot-count", "unsigned", "10000", "Number of applied entries that triggers a Raft snapshot.", {
      value34: "100000",
    }),
    row("heartbeat-interval", "unsigned", "100", "Interval between the leader's heartbeats, in milliseconds.", {
      unit: "ms",
    }),
    row(
      "election-timeout",
      "unsigned",
      "1000",
      "Time without a heartbeat before a follower starts an election, in milliseconds.",
      { unit: "ms" },
    ),
    row(
      "initial-election-tick-advance",
      "switch",
      "true",
      "Shorten the first election timeout at startup, to elect a leader sooner.",
      tunesRaft,
    ),
    row("listen-peer-urls", "urls", "http://localhost:2380", "URLs to listen on for peer traffic.", {
      ...peerPorts,
      ...tunesRaft,
    }),
    row(
      "listen-client-urls",
      "urls",
      "http://localhost:2379",
      "URLs to listen on for client gRPC and HTTP traffic. " +
        "Append ?dialect=RELEASE to a URL to respond there as that etcd release does.",
      clientPorts,
    ),
    row(
      "listen-client-http-urls",
      "urls",
      "",
      "URLs to listen on for client HTTP traffic only. If set, --listen-client-urls serves gRPC only.",
    ),
    row("max-snapshots", "unsigned", "5", "Maximum number of snapshot files to retain (0: unlimited).", tunesRaft),
    row("max-wals", "unsigned", "5", "Maximum number of WAL segment files to retain (0: unlimited).", tunesRaft),
    row("memory-mlock", "switch", "false", "Lock the database's pages in memory with mlock.", inert),
    row(
      "quota-backend-bytes",
      "signed",
      "0",
      "Storage quota: the database size that raises the NOSPACE alarm and stops writes (0: " +
        "2 GiB; negative: unlimited).",
      { unit: "bytes" },
    ),
    row(
      "auto-defrag",
      "switch",
      "true",
      "Defragment the store when a third of its file is free and will not be reused soon, one member at a time.",
    ),
    row(
      "auto-disarm-nospace",
      "switch",
      "false",
      "Clear the NOSPACE alarm once every member is below its quota again.",
    ),
    row(
      "memory-limit",
      "memory",
      "auto",
      "Memory to stay under by rejecting requests, such as 512MiB (auto: " +
        "the container's limit or the machine's memory; off: none).",
    ),
    row(
      "io-threads",
      "threads",
      "auto",
      "Threads for the TLS, HTTP/2 and socket I/O of client connections, " +
        "0 to 16 (auto: none until the main thread is busy with clients, then up to half the cores, " +
        "at most 8 and one per 512MiB of --memory-limit; none below 4 cores, 1GiB or a limit of 1024 open files).",
    ),
    row("backend-bbolt-freelist-type", "text", "map", "Freelist type of the bbolt backend: array or map.", inert),
    row("backend-batch-interval", "duration", "0s", "Maximum time before a backend commit.", inert),
    row("backend-batch-limit", "signed", "0", "Maximum number of operations before a backend commit.", inert),
    row("max-txn-ops", "unsigned", "128", "Maximum number of operations in a transaction."),
    row("max-request-bytes", "unsigned", "1572864", "Maximum size of a client request, in bytes.", { unit: "bytes" }),
    row(
      "max-concurrent-streams",
      "uint32",
      uint32Max,
      "Maximum number of concurrent HTTP/2 streams per client connection.",
    ),
    row(
      "grpc-keepalive-min-time",
      "duration",
      "5s",
      "Minimum interval between a client's keepalive pings. Clients that ping more often are disconnected (0: 5m).",
    ),
    row(
      "grpc-keepalive-interval",
      "duration",
      "2h",
      "Idle time before the server sends a keepalive ping to a client, at least 1s (0: 2h).",
    ),
    row(
      "grpc-keepalive-timeout",
      "duration",
      "20s",
      "Timeout for the response to a keepalive ping, after which the connection is closed (0: 20s).",
    ),
    row(
      "socket-reuse-port",
      "switch",
      "false",
      "Allow a wildcard and a specific listen URL with the same scheme and port. Does not set SO_REUSEPORT.",
      {
        file: "socket-options.reuse-port",
      },
    ),
    row("socket-reuse-address", "switch", "false", "Set SO_REUSEADDR on listeners; this server always sets it.", {
      ...inert,
      file: "socket-options.reuse-address",
    }),
    row("enable-grpc-gateway", "switch", "true", "Enable the gRPC gateway, which serves the v3 API as JSON at /v3."),
    row("raft-read-timeout", "duration", "5s", "Read timeout of peer connections, at least 5s.", inert),
    row("raft-write-timeout", "duration", "5s", "Write timeout of peer connections, at least 5s.", inert),
    row("feature-gates", "gates", "", "Feature gates to enable or disable: Name=true,Other=false."),
    row("enable-v2", "switch", "true", "Serve the v2 API at /v2.", { value34: "false", value23: "true" }),
    row("modules", "switch", "false", "Serve the lock and leader modules of etcd 0.x at /mod on every client URL."),
    row("compat", "choice", "3.7", "Compatibility mode: the etcd release whose defaults and responses to use.", {
      choices: ["0.2", "0.3", "0.4", "2.3", "3.4", "3.7"],
    }),
  ],
};

const clustering = {
  title: "Clustering",
  rows: [
    row(
      "initial-advertise-peer-urls",
      "urls",
      "http://localhost:2380",
      "Peer URLs of this member to advertise to the rest of the cluster.",
      { ...peerPorts, ...tunesRaft },
    ),
    row(
      "initial-cluster",
      "text",
      "default=http://localhost:2380",
      "Initial members for bootstrapping a cluster: NAME=URL,NAME=URL,…",
      tunesRaft,
    ),
    row(
      "initial-cluster-state",
      "choice",
      "new",
      "'new' to bootstrap a cluster, 'existing' to join one. Ignored after the member's first start.",
      {
        choices: ["new", "existing"],
      },
    ),
    row(
      "initial-cluster-token",
      "text",
      "etcd-cluster",
      "Token that makes the cluster ID unique at bootstrap, even if another cluster has the same URLs. " +
        "With --join, the name of the cluster.",
      tunesRaft,
    ),
    row(
      "advertise-client-urls",
      "urls",
      "http://localhost:2379",
      "Client URLs of this member to advertise to clients.",
      clientPorts,
    ),
    row(
      "join",
      "urls",
      "",
      "Peer URLs of the cluster to join, in place of --initial-cluster. They may include this member's. " +
        "The same flags work for every later start.",
    ),
    row(
      "bootstrap-expect",
      "uint32",
      "0",
      "Bootstrap a cluster when all members in --join are empty, and there are at least this many, " +
        "counting this one. 0 only joins.",
    ),
    row(
      "bootstrap-from-backup",
      "switch",
      "false",
      "If all members in --join are empty, restore --backup-url. Bootstrap only if that is empty too, " +
        "and wait while it is unreachable, damaged, in use or needs a choice.",
    ),
    row(
      "join-token-file",
      "text",
      "",
      "File with the shared token that joining and leaving require. " +
        "With several lines, the first is sent and all are accepted.",
    ),
    row("discovery", "text", "", "URL of a v2 discovery service to bootstrap the cluster with.", needsRaft),
    row("discovery-token", "text", "", "v3 discovery: token of the cluster to bootstrap.", {
      ...inDiscovery("token"),
      ...needsRaft,
    }),
    row("discovery-endpoints", "set", "", "v3 discovery: endpoints of the discovery service.", {
      ...inDiscovery("client.endpoints"),
      ...needsRaft,
    }),
    row(
      "discovery-dial-timeout",
      "duration",
      "2s",
      "v3 discovery: connection timeout.",
      inDiscovery("client.dial-timeout"),
    ),
    row(
      "discovery-request-timeout",
      "duration",
      "5s",
      "v3 discovery: request timeout.",
      inDiscovery("client.request-timeout"),
    ),
    row(
      "discovery-keepalive-time",
      "duration",
      "2s",
      "v3 discovery: idle time before a keepalive ping.",
      inDiscovery("client.keepalive-time"),
    ),
    row(
      "discovery-keepalive-timeout",
      "duration",
      "6s",
      "v3 discovery: timeout for the response to a keepalive ping.",
      inDiscovery("client.keepalive-timeout"),
    ),
    row(
      "discovery-insecure-transport",
      "switch",
      "true",
      "v3 discovery: connect without TLS.",
      inDiscovery("client.secure.insecure-transport"),
    ),
    row(
      "discovery-insecure-skip-tls-verify",
      "switch",
      "false",
      "v3 discovery: skip verification of the server certificate (insecure).",
      inDiscovery("client.secure.insecure-skip-tls-verify"),
    ),
    row("discovery-cert", "text", "", "v3 discovery: client certificate file.", inDiscovery("client.secure.cert")),
    row("discovery-key", "text", "", "v3 discovery: client key file.", inDiscovery("client.secure.key")),
    row(
      "discovery-cacert",
      "text",
      "",
      "v3 discovery: certificate authority (CA) file for verifying the server certificate.",
      inDiscovery("client.secure.cacert"),
    ),
    row(
      "discovery-user",
      "text",
      "",
      "v3 discovery: user[:password] for authentication.",
      inDiscovery("client.auth.username"),
    ),
    row(
      "discovery-password",
      "text",
      "",
      "v3 discovery: password for authentication.",
      inDiscovery("client.auth.password"),
    ),
    row(
      "discovery-fallback",
      "choice",
      "exit",
      "Action when v2 discovery reports that the cluster is full. Only 'exit' is supported.",
      {
        choices: ["exit", "proxy"],
        value34: "proxy",
      },
    ),
    row("discovery-proxy", "text", "", "HTTP proxy for v2 discovery."),
    row(
      "discovery-srv",
      "text",
      "",
      "DNS domain whose SRV records list the members to bootstrap the cluster with.",
      needsRaft,
    ),
    row("discovery-srv-name", "text", "", "Suffix of the service name in DNS SRV discovery."),
    row(
      "name-servers",
      "list",
      "",
      "DNS servers for SRV and reverse lookups: IP[:port] (empty: the system's). " +
        "Hostnames always use the system resolver.",
    ),
    row(
      "leader-priority",
      "uint32",
      "1",
      "Leadership moves to the healthy voter with the highest priority (0: lead only if no other member can).",
      tunesRaft,
    ),
    row(
      "dead-member-timeout",
      "text",
      "off",
      "Remove a member that has been unreachable for this long, such as 10m. Set it alike on all members.",
      tunesRaft,
    ),
    row(
      "target-voters",
      "uint32",
      "0",
      "Number of voters to keep; further members with --join stay learners until a voter fails. " +
        "0 sets no limit. Set it alike on all members.",
      tunesRaft,
    ),
    row(
      "min-voters",
      "uint32",
      "3",
      "Number of voters that --dead-member-timeout always leaves. Set it alike on all members.",
      tunesRaft,
    ),
    row(
      "slow-disk-timeout",
      "text",
      "off",
      "Transfer leadership once the leader's fsyncs have been much slower than a follower's for this long, " +
        "such as 1m. Set it alike on all members.",
      tunesRaft,
    ),
    row("strict-reconfig-check", "switch", "true", "Reject membership changes that would cause quorum loss.", {
      ...tunesRaft,
      value23: "false",
    }),
    row(
      "pre-vote",
      "switch",
      "true",
      "Enable the Raft Pre-Vote phase, so that a member that rejoins after a partition does not disrupt the leader.",
      { ...tunesRaft, value34: "false" },
    ),
    row(
      "auto-compaction-retention",
      "text",
      "0",
      "Key history that auto compaction retains: hours or a duration in periodic mode, " +
        "revisions in revision mode (0: disabled).",
    ),
    row("auto-compaction-mode", "text", "periodic", "Auto compaction mode: periodic or revision."),
    row(
      "early-compaction",
      "switch",
      "false",
      "Compact the oldest key history, even within the retention, before it fills the quota or the memory limit. " +
        "Turns on --auto-disarm-nospace, unless that is set.",
    ),
    row(
      "v2-deprecation",
      "set",
      "write-only-drop-data",
      "Phase of etcd's v2 store deprecation. This server keeps the v2 store in every phase.",
      {
        ...inert,
        hasOwnWarning: true,
        choices: ["not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"],
        pastChoice: "not-yet",
      },
    ),
  ],
};

const security = {
  title: "Security",
  rows: [
    row("cert-file", "text", "", "TLS certificate file for client URLs (PEM).", inClientTls("cert-file")),
    row("key-file", "text", "", "Private key file for --cert-file (PEM).", inClientTls("key-file")),
    row(
      "client-cert-auth",
      "switch",
      "false",
      "Require and verify client certificates (mutual TLS, mTLS).",
      inClientTls("client-cert-auth"),
    ),
    row(
      "client-cert-file",
      "text",
      "",
      "Client certificate file for connections to this member's own client URLs. " +
        "Validated, but this server does not use it.",
      inClientTls("client-cert-file"),
    ),
    row(
      "client-key-file",
      "text",
      "",
      "Private key file for --client-cert-file (PEM).",
      inClientTls("client-key-file"),
    ),
    row(
      "client-crl-file",
      "text",
      "",
      "Certificate revocation list (CRL) file for client certificates (PEM or DER).",
      inClientTls("crl-file"),
    ),
    row(
      "client-cert-allowed-hostname",
      "list",
      "",
      "Allowed hostnames: a client certificate must be valid for one of them.",
      inClientTls("allowed-hostname"),
    ),
    row(
      "client-cert-allowed-cn",
      "list",
      "",
      "Allowed common names (CN): a client certificate must have one of them.",
      inClientTls("allowed-cn"),
    ),
    row(
      "client-cert-allowed-uri",
      "list",
      "",
      "Allowed URIs, such as SPIFFE IDs: the only URI SAN of a client certificate must be one of them.",
      inClientTls("allowed-uri"),
    ),
    row(
      "client-cert-spiffe",
      "switch",
      "false",
      "Use the SPIFFE ID in a client certificate as its user name, in place of the common name. " +
        "Needs --client-cert-auth.",
      inClientTls("spiffe"),
    ),
    row(
      "trusted-ca-file",
      "text",
      "",
      "Certificate authority (CA) file for verifying client certificates (PEM).",
      inClientTls("trusted-ca-file"),
    ),
    row(
      "auto-tls",
      "switch",
      "false",
      "Use a generated, self-signed certificate for client TLS.",
      inClientTls("auto-tls"),
    ),
    row("peer-cert-file", "text", "", "TLS certificate file for peer traffic (PEM).", { ...inPeerTls("cert-file") }),
    row("peer-key-file", "text", "", "Private key file for --peer-cert-file (PEM).", { ...inPeerTls("key-file") }),
    row(
      "peer-client-cert-auth",
      "switch",
      "false",
      "Require and verify client certificates on peer connections (mutual TLS, mTLS).",
      {
        ...inPeerTls("client-cert-auth"),
      },
    ),
    row(
      "peer-client-cert-file",
      "text",
      "",
      "Client certificate file for outgoing peer connections (default: --peer-cert-file).",
      {
        ...inPeerTls("client-cert-file"),
      },
    ),
    row("peer-client-key-file", "text", "", "Private key file for --peer-client-cert-file (PEM).", {
      ...inPeerTls("client-key-file"),
    }),
    row("peer-trusted-ca-file", "text", "", "Certificate authority (CA) file for verifying peer certificates (PEM).", {
      ...inPeerTls("trusted-ca-file"),
    }),
    row("peer-cert-allowed-cn", "list", "", "Allowed common names (CN): a peer certificate must have one of them.", {
      ...inPeerTls("allowed-cn"),
    }),
    row(
      "peer-cert-allowed-hostname",
      "list",
      "",
      "Allowed hostnames: a peer certificate must be valid for one of them.",
      {
        ...inPeerTls("allowed-hostname"),
      },
    ),
    row(
      "peer-cert-allowed-uri",
      "list",
      "",
      "Allowed URIs, such as SPIFFE IDs: the only URI SAN of a peer certificate must be one of them.",
      inPeerTls("allowed-uri"),
    ),
    row("peer-auto-tls", "switch", "false", "Use a generated, self-signed certificate for peer TLS.", {
      ...inPeerTls("auto-tls"),
    }),
    row(
      "self-signed-cert-validity",
      "unsigned",
      "1",
      "Validity of the certificates that --auto-tls and --peer-auto-tls generate, in years.",
    ),
    row("peer-crl-file", "text", "", "Certificate revocation list (CRL) file for peer certificates (PEM or DER).", {
      ...inPeerTls("crl-file"),
    }),
    row(
      "peer-skip-client-san-verification",
      "switch",
      "false",
      "Do not verify the subject alternative names (SAN) of a peer's client certificate against its remote address.",
      {
        ...inPeerTls("skip-client-san-verification"),
      },
    ),
    row("cipher-suites", "list", "", "Allowed TLS 1.2 cipher suites, named as in Go (empty: secure defaults)."),
    row(
      "cors",
      "origins",
      "",
      "Origins allowed for cross-origin resource sharing (CORS) (*: all; unset: localhost and this host).",
    ),
    row(
      "host-whitelist",
      "set",
      "",
      "Allowed Host headers of HTTP requests without TLS (*: all; empty: " +
        "all except hostnames that could be used for DNS rebinding).",
    ),
    row("tls-min-version", "text", "TLS1.2", "Minimum TLS version: TLS1.2 or TLS1.3."),
    row("tls-max-version", "text", "", "Maximum TLS version: TLS1.2 or TLS1.3 (empty: the highest supported)."),
  ],
};

const auth = {
  title: "Authentication",
  rows: [
    row(
      "initial-root-auth",
      "text",
      "",
      "With certificate, a new cluster starts with authentication enabled, " +
        "and a client certificate with the common name root is the user root.",
    ),
    row(
      "initial-root-password-file",
      "text",
      "",
      "File with a password for the user root. A new cluster starts with that user and with authentication enabled.",
    ),
    row(
      "auth-token",
      "text",
      "simple",
      "Authentication token type: simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=TIME.",
    ),
    row("bcrypt-cost", "unsigned", "10", "Cost factor for hashing passwords with bcrypt, 4 to 31."),
    row("auth-token-ttl", "unsigned", "300", "Time to live (TTL) of a simple token after its last use, in seconds.", {
      unit: "s",
    }),
    row(
      "unsafe-auth-v3-only",
      "switch",
      "false",
      "Apply v3 authentication to the v3 API only, as etcd does: v2, member changes and debug routes stay open.",
    ),
  ],
};

const monitoring = {
  title: "Profiling and Monitoring",
  rows: [
    row("enable-pprof", "switch", "false", "Serve CPU and heap profiles at /debug/pprof/ on client URLs."),
    row(
      "metrics",
      "text",
      "basic",
      "Level of detail of metrics: basic, or extensive to add latency histograms for each gRPC method.",
    ),
    row("listen-metrics-urls", "urls", "", "Additional URLs to listen on for /metrics and the health endpoints."),
    row("enable-dashboard", "switch", "true", "Serve the web dashboard at /dashboard/."),
    row(
      "dashboard-title",
      "text",
      "",
      "Name of the cluster in the web dashboard, such as production. Default: its ID.",
    ),
    row("dashboard-read-only", "switch", "false", "Reject writes from the web dashboard."),
  ],
};

const logging = {
  title: "Logging",
  rows: [
    row("logger", "text", "zap", "Structured log format. Only zap is supported."),
    row(
      "log-outputs",
      "set",
      "default",
      "Comma-separated log destinations: stderr, stdout, systemd/journal or file paths (default: stderr).",
    ),
    row("log-level", "text", "info", "Log level: debug, info, warn, error, panic or fatal."),
    row("log-format", "text", "json", "Log encoding: json or console."),
    row(
      "enable-log-rotation",
      "switch",
      "false",
      "Rotate the log file in --log-outputs when it reaches its maximum size.",
    ),
    row(
      "log-rotation-config-json",
      "text",
      '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
      "Log rotation settings as JSON: file size in megabytes (maxsize), " +
        "and days (maxage) and number (maxbackups) of rotated files to retain.",
    ),
    row(
      "warning-unary-request-duration",
      "duration",
      "300ms",
      "Log a warning for unary requests that take longer than this.",
    ),
  ],
};

const replica = {
  title: "Replica cluster",
  rows: [
    row(
      "replica-of",
      "text",
      "",
      "The --backup-url of another cluster. This cluster follows that archive and is read-only until it is promoted.",
    ),
    row("replica-timeline", "text", "", "The timeline to follow, if the archive of --replica-of holds several."),
  ],
};

const witness = {
  title: "Witness",
  rows: [
    row(
      "witness-url",
      "text",
      "",
      "s3://bucket/prefix or file:///shared/folder: " +
        "a tie-breaker that lets two members survive the loss of either. Ignored once the cluster has had a witness.",
    ),
  ],
};

const audit = {
  title: "Audit log",
  rows: [
    row(
      "audit-log",
      "text",
      "",
      "File, or 'stdout', that gets one JSON line for every write, administrative call, login and denial.",
    ),
    row("audit-log-reads", "switch", "false", "Also write audit lines for reads and watches."),
    row("audit-log-max-size", "uint32", "100", "Size in MiB at which the audit log is rotated; 0 disables rotation.", {
      unit: "MiB",
    }),
    row("audit-log-max-backups", "uint32", "10", "Number of rotated audit log files to keep; 0 keeps all."),
    row(
      "audit-log-on-failure",
      "choice",
      "refuse",
      "While the audit log cannot be written: 'refuse' the requests that need a line, or 'continue' to serve them.",
      { choices: ["refuse", "continue"] },
    ),
  ],
};

const backup = {
  title: "Continuous backup",
  rows: [
    row(
      "backup-url",
      "text",
      "",
      "Destination of continuous backup: file:///dir or s3://bucket/prefix. Use the same on every member.",
    ),
    row("backup-interval", "text", "1s", "Interval at which changes are uploaded."),
    row("backup-snapshot-interval", "text", "6h", "Interval between full snapshots."),
    row(
      "backup-retention",
      "text",
      "7d",
      "How far back the archive stays restorable. The newest snapshot and its changes are never pruned. " +
        "With off, nothing is deleted.",
    ),
    row(
      "backup-key-file",
      "text",
      "",
      "Path to a key of at least 32 bytes that encrypts the archive. " +
        "Of several comma-separated paths, the first encrypts and all decrypt.",
    ),
    row(
      "backup-allow-plaintext",
      "switch",
      "false",
      "Let a member without --backup-key-file turn the encryption of the backup off.",
    ),
  ],
};

const tracing = {
  title: "Distributed tracing",
  rows: [
    row("enable-distributed-tracing", "switch", "false", "Enable distributed tracing with OpenTelemetry."),
    row("distributed-tracing-address", "text", "localhost:4317", "Address of the trace collector (OTLP over gRPC)."),
    row("distributed-tracing-service-name", "text", "etcd", "Service name reported in traces."),
    row(
      "distributed-tracing-instance-id",
      "text",
      "",
      "Service instance ID reported in traces. Should be unique for each member.",
    ),
    row(
      "distributed-tracing-sampling-rate",
      "signed",
      "0",
      "Sampling rate, per million, for requests that carry no trace context.",
    ),
  ],
};

const features = {
  title: "Features",
  rows: [
    row(
      "corrupt-check-time",
      "duration",
      "0s",
      "Interval between corruption checks, which compare the members' data hashes (0: disabled).",
    ),
    row(
      "compact-hash-check-time",
      "duration",
      "1m0s",
      "Interval between comparisons of the members' compaction hashes.",
    ),
    row(
      "compaction-batch-limit",
      "signed",
      "0",
      "Maximum number of revisions deleted in one compaction batch (0: 1000).",
    ),
    row("compaction-sleep-interval", "duration", "0s", "Pause between compaction batches (0: 10ms)."),
    row(
      "watch-progress-notify-interval",
      "duration",
      "0s",
      "Interval between progress notifications on an idle watch (0: 10m).",
    ),
    row(
      "warning-apply-duration",
      "duration",
      "100ms",
      "Log a warning for entries that take longer than this to apply.",
    ),
    row(
      "bootstrap-defrag-threshold-megabytes",
      "unsigned",
      "0",
      "Defragment the database at startup if that frees at least this many megabytes.",
      { ...inert, hasOwnWarning: true },
    ),
    row("max-learners", "signed", "1", "Maximum number of learners in the cluster.", tunesRaft),
    row("downgrade-check-time", "duration", "5s", "Interval between status checks during a downgrade."),
    row(
      "snapshot-catchup-entries",
      "unsigned",
      "5000",
      "Number of Raft log entries retained after a snapshot. If it is set, a follower that needs earlier ones gets " +
        "a snapshot instead of entries from the WAL.",
    ),
  ],
};

const unsafe = {
  title: "Unsafe",
  rows: [
    row(
      "force-new-cluster",
      "switch",
      "false",
      "Create a new single-member cluster from this member's data after quorum loss. Not with --join.",
      needsRaft,
    ),
    row("unsafe-no-fsync", "switch", "false", "Disable fsync. A crash can lose acknowledged writes."),
  ],
};

const proxy = { ...inert, ...isOld };
/** Current flags whose names began with `experimental-` before 3.6 or 3.7. */
const formerExperiments: readonly FlagRow[] = [
  ...tracing.rows,
  ...features.rows,
  ...[...member.rows, ...security.rows, ...logging.rows].filter(({ name }) =>
    [
      "memory-mlock",
      "backend-bbolt-freelist-type",
      "peer-skip-client-san-verification",
      "warning-unary-request-duration",
    ].includes(name),
  ),
];

/** Returns the row of a flag's deprecated `experimental-` alias, which etcd 3.4 to 3.6 used. */
function experimental({ name, kind, value, status, hasOwnWarning }: FlagRow): FlagRow {
  const own = hasOwnWarning === undefined ? {} : { hasOwnWarning };
  return row(`experimental-${name}`, kind, value, `Deprecated name of --${name}.`, {
    ...isOld,
    ...own,
    status,
    twinOf: name,
  });
}

const journal = {
  title: "PostgreSQL journal",
  rows: [
    row(
      "journal-url",
      "text",
      "",
      "Keep the log in this PostgreSQL database in place of Raft: postgres://USER@HOST:PORT/DATABASE.",
    ),
    row(
      "journal-checkpoint-interval",
      "duration",
      "1m0s",
      "Minimum time between two checkpoints, after each of which the journal is trimmed.",
    ),
  ],
};

/** Names that 3.4, 3.5 or 3.6 had and later releases dropped. */
const old = {
  title: "Deprecated flags (removed from etcd by 3.7, accepted here)",
  rows: [
    row("proxy", "choice", "off", "Run as a v2 proxy: off, readonly or on.", {
      ...later,
      ...isOld,
      choices: ["off", "readonly", "on"],
    }),
    row(
      "proxy-failure-wait",
      "unsigned",
      "5000",
      "v2 proxy: time before a failed endpoint is retried, in milliseconds.",
      proxy,
    ),
    row(
      "proxy-refresh-interval",
      "unsigned",
      "30000",
      "v2 proxy: interval between endpoint refreshes, in milliseconds.",
      proxy,
    ),
    row("proxy-dial-timeout", "unsigned", "1000", "v2 proxy: connection timeout, in milliseconds.", proxy),
    row("proxy-write-timeout", "unsigned", "5000", "v2 proxy: write timeout, in milliseconds.", proxy),
    row("proxy-read-timeout", "unsigned", "0", "v2 proxy: read timeout, in milliseconds.", proxy),
    row("debug", "switch", "false", "Same as --log-level debug.", isOld),
    row("log-package-levels", "text", "", "Log levels by package.", { ...inert, ...isOld }),
    row("log-output", "set", "default", "Deprecated name of --log-outputs.", { ...isOld, twinOf: "log-outputs" }),
    row("next-cluster-version-compatible", "switch", "false", "Accept members of the next release.", {
      ...inert,
      ...isOld,
    }),
    row(
      "experimental-initial-corrupt-check",
      "switch",
      "false",
      "Run a corruption check against the other members before serving clients.",
      isOld,
    ),
    row(
      "experimental-compact-hash-check-enabled",
      "switch",
      "false",
      "Periodically compare the members' compaction hashes.",
      isOld,
    ),
    row("experimental-enable-v2v3", "text", "", "Serve v2 from a prefix of the v3 key space.", { ...later, ...isOld }),
    row(
      "experimental-enable-lease-checkpoint",
      "switch",
      "false",
      "Checkpoint remaining lease TTLs, so that a leader change does not reset them. " +
        "Always on, unless a member runs Go etcd.",
      isOld,
    ),
    row(
      "experimental-enable-lease-checkpoint-persist",
      "switch",
      "false",
      "Persist lease checkpoints in the database. Always on.",
      isOld,
    ),
    row(
      "experimental-stop-grpc-service-on-defrag",
      "switch",
      "false",
      "Stop serving gRPC clients during defragmentation.",
      {
        ...inert,
        ...isOld,
      },
    ),
    row(
      "experimental-txn-mode-write-with-shared-buffer",
      "switch",
      "true",
      "Use a shared buffer for the reads of write transactions.",
      {
        ...inert,
        ...isOld,
      },
    ),
  ],
};

/** Flags of etcd 0.4 that etcd still accepts and ignores. */
const ignored: FlagGroup = {
  title: "Ignored",
  rows: [
    "cluster-active-size",
    "cluster-remove-delay",
    "cluster-sync-interval",
    "config",
    "force",
    "max-result-buffer",
    "max-retry-attempts",
    "peer-heartbeat-interval",
    "peer-election-timeout",
    "retry-interval",
    "snapshot",
    "v",
    "vv",
  ].map((name) => row(name, "ignored", "", "")),
};

/**
 * Flags that exist only with `--compat` 0.2 to 0.4. `legacy-flags.ts` maps old names such as `-f` and
 * `-cluster-active-size` to them.
 */
const before2 = {
  title: "Before 2.0 (with --compat 0.2, 0.3 or 0.4)",
  rows: [
    row("peers", "list", "", "Peer addresses of a running cluster to join.", { only04: true }),
    row("forget-data", "switch", "false", "Delete the contents of the data directory at startup.", { only04: true }),
    row(
      "active-size",
      "unsigned",
      "9",
      "Maximum number of active members. In 0.4, further machines run in standby mode.",
      {
        only04: true,
      },
    ),
    row(
      "remove-delay",
      "duration",
      "30m",
      "Time after which an unreachable machine is removed from the cluster (0.4).",
      {
        only04: true,
      },
    ),
    row("sync-interval", "duration", "5s", "Interval at which a standby machine syncs with the cluster (0.4).", {
      only04: true,
    }),
  ],
};

const currentGroups = [
  member,
  clustering,
  replica,
  witness,
  journal,
  security,
  auth,
  backup,
  monitoring,
  logging,
  audit,
  tracing,
  features,
  unsafe,
] as const;

/** The flags that `--help` shows, in its order. */
export const flagGroups: readonly FlagGroup[] = [
  ...currentGroups,
  { ...old, rows: [...old.rows, ...formerExperiments.map(experimental)] },
  before2,
];

type DeclaredRow = ((typeof currentGroups)[number] | typeof old | typeof before2)["rows"][number];

/** The names of the flags of the given kinds. */
export type FlagName<Kind extends FlagKind = FlagKind> = Extract<DeclaredRow, { kind: Kind }>["name"];

/**
 * All flags by name, including ignored ones. `config-file`, `version` and `help` control the parser and are not listed.
 */
export const flagRows: ReadonlyMap<string, FlagRow> = new Map(
  [...flagGroups, ignored].flatMap((group) => group.rows).map((one) => [one.name, one]),
);
