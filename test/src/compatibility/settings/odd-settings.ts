/**
 * Unusual values that Go etcd mostly accepts. Every address is on loopback: `$CLIENT`, `$PEER` and `$SPARE` are free
 * ports, and `$MEMBER` is the port of a running member. Files are relative to a working directory whose parent holds
 * the certificates.
 */

/** A combination of flags to test together, as a map from flag name to value. */
export type Setting = Readonly<Record<string, string>>;

/**
 * Returns one setting for each combination of a flag in the space-separated `flags` and a value. Each also includes
 * `others`.
 */
function each(flags: string, values: readonly string[], others: Setting = {}): Setting[] {
  return flags.split(" ").flatMap((flag) => values.map((value) => ({ ...others, [flag]: value })));
}

const switches = ["true", "false", "T", "0"];
const durations = ["0", "-1s", "1.5h", "90000h"];
const cipher = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
const keyPair = { "cert-file": "../member.pem", "key-file": "../member-key.pem" };
const peerKeyPair = { "peer-cert-file": "../member.pem", "peer-key-file": "../member-key.pem" };
const client = "http://127.0.0.1:$CLIENT";
const member = "127.0.0.1:$MEMBER";

/** Unusual flag values to try on a member. */
export const serverSettings: readonly Setting[] = [
  ...each("name", ["two words", "007", "é", "a.b_c"]),
  ...each("data-dir wal-dir", ["", "./a//b/", "c d"]),
  ...each("snapshot-count snapshot-catchup-entries max-snapshots max-wals", ["0", "1", "10_000", "0x10"]),
  ...each("max-txn-ops auth-token-ttl max-concurrent-streams self-signed-cert-validity", ["0", "4294967295"]),
  ...each("quota-backend-bytes", ["-1", "0", "+8589934592", "9223372036854775807"]),
  ...each("max-request-bytes", ["33554432", "4294967296"]),
  ...each("backend-batch-limit compaction-batch-limit max-learners", ["0", "-1", "1000000"]),
  ...each("bcrypt-cost bootstrap-defrag-threshold-megabytes", ["0", "99"]),
  ...each("grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout", durations),
  ...each("corrupt-check-time compaction-sleep-interval downgrade-check-time", durations),
  ...each("watch-progress-notify-interval warning-apply-duration warning-unary-request-duration", durations),
  ...each("raft-read-timeout discovery-dial-timeout", ["0", "-1s"]),
  ...each("pre-vote strict-reconfig-check enable-pprof enable-grpc-gateway socket-reuse-port", switches),
  ...each("force-new-cluster unsafe-no-fsync auto-tls peer-auto-tls client-cert-auth peer-client-cert-auth", ["true"]),
  ...each("auto-compaction-retention", ["", "+1", "1.5h", "010", "-1h", "30s"]),
  ...each("auto-compaction-retention", ["1000", "1h", "0"], { "auto-compaction-mode": "revision" }),
  ...each("backend-bbolt-freelist-type metrics initial-cluster-token", ["", "Other"]),
  ...each("v2-deprecation", ["write-only", "gone", "write-only-skip-check"]),
  ...each("feature-gates", ["", ",", " InitialCorruptCheck = true ,", "AllAlpha=false", "AllBeta=true"]),
  ...each("auth-token", ["", "simple,a=b", "jwt,priv-key=../member-key.pem,sign-method=ES256,ttl=0,x=y"]),
  ...each("log-level", ["", "WARN", "dpanic"]),
  ...each("log-format", ["", "console"]),
  ...each("log-outputs", ["stdout,stderr", "stderr,stderr", "etcd.log", "/dev/null", ""]),
  ...each("log-rotation-config-json", ["", "{"]),
  ...each("log-rotation-config-json", ["{}", "null", '{"MaxSize":1,"x":2}', '{"maxage":-1,"compress":null}'], {
    "enable-log-rotation": "true",
    "log-outputs": "etcd.log",
  }),
  ...each("cors", ["", "*", "*,http://localhost:1", "http://localhost:1,", "localhost", "http://localhost:1/"]),
  ...each("host-whitelist", ["", "*,", "127.0.0.1,,localhost"]),
  ...each("listen-client-urls advertise-client-urls", [`${client},${client}`, ` ${client} `, `${client},unix://s:0`]),
  ...each("listen-client-urls advertise-client-urls", ["HTTP://localhost:$CLIENT", `${client}?a#b`]),
  ...each("advertise-client-urls", ["http://user@127.0.0.1:$CLIENT", "http://localhost:", "http://[::1]:$CLIENT"]),
  ...each("listen-metrics-urls", ["", "http://localhost:$SPARE", "http://127.0.0.1:0", "unix://m:0"]),
  ...each("initial-cluster", ["m=http://127.0.0.1:$PEER,", "m= http://127.0.0.1:$PEER", "m=http://localhost:$PEER"], {
    name: "m",
  }),
  ...each("discovery-srv-name discovery-user discovery-cacert distributed-tracing-address", ["unused"]),
  ...each("distributed-tracing-sampling-rate", ["-1", "2000000"]),
  ...each("cipher-suites", ["", cipher, "TLS_AES_128_GCM_SHA256", "TLS_RSA_WITH_RC4_128_SHA"]),
  ...each("cipher-suites", [`${cipher},${cipher}`, "TLS_AES_128_GCM_SHA256"], keyPair),
  ...each("tls-min-version tls-max-version", ["", "TLS1.3"], keyPair),
  ...each("trusted-ca-file peer-trusted-ca-file", ["../ca.pem", "missing.pem"]),
  ...each("enable-v2", ["maybe"]),
  ...each("cert-file key-file client-cert-file client-crl-file", ["missing.pem"]),
  ...each("key-file trusted-ca-file", ["missing.pem"], keyPair),
  ...each("peer-cert-allowed-cn peer-cert-allowed-hostname", ["", "localhost,"], peerKeyPair),
];

const endpoints = [
  `http://${member}/`,
  `${member},${member}`,
  `"${member}"`,
  "localhost:$MEMBER",
  `http://${member}/v3`,
];

/** Unusual flag values to try on `etcd gateway`. */
export const gatewaySettings: readonly Setting[] = [
  ...each("endpoints", [...endpoints, `tcp://${member}`, `//${member}`, `http://user@${member}?a`]),
  ...each("listen-addr", ["localhost:$CLIENT", "[127.0.0.1]:$CLIENT"]),
  ...each("retry-delay", durations),
  ...each("insecure-discovery", switches),
  ...each("trusted-ca-file discovery-srv-name", ["", "unused"]),
];

/** Unusual flag values to try on `etcd grpc-proxy`. */
export const proxySettings: readonly Setting[] = [
  ...each("endpoints", [...endpoints, ":$MEMBER", "http://:$MEMBER", `${member},`, `${member},unix:absent.sock`]),
  ...each("listen-addr", ["localhost:$CLIENT", "[127.0.0.1]:$CLIENT"]),
  ...each("metrics-addr", ["", "http://127.0.0.1:$SPARE/metrics", "http://localhost:0", "unix://m:0"]),
  ...each("advertise-client-url", ["", client]),
  ...each("namespace data-dir discovery-srv-name client-crl-file listen-cipher-suites", ["", "unused"]),
  ...each("max-send-bytes max-recv-bytes", ["0", "-1", "10_000_000_000"]),
  ...each("max-concurrent-streams self-signed-cert-validity resolver-ttl", ["0"]),
  ...each("resolver-ttl", ["1", "0x10"], { "resolver-prefix": "proxies" }),
  ...each("grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout", durations),
  ...each("dial-keepalive-time dial-keepalive-timeout", durations),
  ...each("endpoints-auto-sync-interval", ["0", "90000h"]),
  ...each("debug enable-pprof permit-without-stream experimental-serializable-ordering", ["T", "0"]),
  ...each("insecure-skip-tls-verify", ["true"], { endpoints: `http://${member}` }),
  ...each("experimental-leasing-prefix", ["leasing"]),
];
