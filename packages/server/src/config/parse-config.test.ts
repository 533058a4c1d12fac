import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parseYaml } from "../adapters/index.ts";
import { flagGroups, flagRows } from "./flag-table.ts";
import { type ConfigResult, parseConfig } from "./parse-config.ts";
import type { ServerConfig } from "./server-config.ts";
import { refusals } from "./testing/refusals.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };

interface Given {
  env?: Record<string, string>;
  files?: Record<string, string | Uint8Array>;
}

function parse(argv: string | readonly string[], { env = {}, files = {} }: Given = {}): ConfigResult {
  const words = typeof argv === "string" ? argv.split(" ").filter((word) => word !== "") : argv;
  const readFile = (path: string) => {
    if (files[path] === undefined) throw new Error("no such file");
    return Buffer.from(files[path]);
  };
  return parseConfig({ argv: words, env, readFile, parseYaml, build });
}

function accepted(argv: string | readonly string[], given: Given = {}): ServerConfig {
  const result = parse(argv, given);
  assert.ok("ok" in result && result.ok, JSON.stringify(result));
  return result.config;
}

function errorOf(argv: string | readonly string[], given: Given = {}): string {
  const result = parse(argv, given);
  assert.ok("ok" in result && !result.ok, `accepted: ${argv}`);
  return result.error;
}

function warningsOf(argv: string | readonly string[], given: Given = {}): readonly string[] {
  const result = parse(argv, given);
  assert.ok("ok" in result && result.ok, JSON.stringify(result));
  return result.warnings;
}

test("without flags, the configuration has etcd's default values", () => {
  const config = accepted("");
  assert.equal(config.name, "default");
  assert.equal(config.dataDir, "default.etcd");
  assert.equal(config.snapshotCount, 10_000);
  assert.equal(config.quotaBackendBytes, 2 * 2 ** 30);
  assert.equal(config.maxRequestBytes, 1_572_864);
  assert.equal(config.maxTxnOps, 128);
  assert.equal(config.maxConcurrentStreams, 2 ** 32 - 1);
  assert.deepEqual(config.keepAlive, { minTimeMs: 5000, intervalMs: 7_200_000, timeoutMs: 20_000 });
  assert.deepEqual(config.autoCompaction, { mode: "off" });
  assert.deepEqual(config.advertiseClientUrls, ["http://localhost:2379"]);
  assert.equal(config.initialCluster, "default=http://localhost:2380");
  assert.equal(config.watchProgressNotifyIntervalMs, 600_000);
  assert.deepEqual(config.log, { level: "info", format: "json", outputs: ["stderr"] });
  assert.equal(config.enableV2, true);
  assert.equal(config.reportedVersion, "3.7.1");
  assert.deepEqual([config.cors, config.hostWhitelist], [[], []]);
});

test("--max-request-bytes is capped at 128 MiB, so that a request fits in one WAL record", () => {
  assert.equal(accepted("--max-request-bytes 1000000000").maxRequestBytes, 2 ** 27);
});

test("--cors accepts origins with or without a port, and drops a default port as browsers do", () => {
  const origins = "http://one.example, https://two.example:8443";
  assert.deepEqual(accepted(["--cors", "http://one.example:80"]).cors, ["http://one.example"]);
  const expected = ["http://one.example", "https://two.example:8443"];
  for (const compat of ["0.4", "2.3", "3.4", "3.7"])
    assert.deepEqual(accepted(["--compat", compat, "--cors", origins]).cors, expected);
});

test("--compat 3.4 selects the defaults and flag names of 3.4", () => {
  const config = accepted("--compat 3.4");
  assert.equal(config.snapshotCount, 100_000);
  assert.equal(config.preVote, false);
  assert.equal(config.enableV2, false);
  assert.equal(config.reportedVersion, "3.4.23");
  assert.equal(config.listenClientUrls[0]!.dialect, "3.4");
  assert.equal(
    accepted("--compat 3.4 --experimental-watch-progress-notify-interval 5s").watchProgressNotifyIntervalMs,
    5000,
  );
  assert.equal(accepted("--compat=3.4 --debug").log.level, "debug");
});

test("command-line arguments are parsed by the rules of Go's flag package", () => {
  assert.equal(accepted("-name m1").name, "m1");
  assert.equal(accepted("--name=m1").name, "m1");
  assert.equal(accepted("--name m1 --name m2").name, "m2");
  assert.equal(accepted("--name=a=b").name, "a=b");
  assert.equal(accepted("--pre-vote=F").preVote, false);
  assert.equal(accepted("--pre-vote").preVote, true);
  assert.equal(accepted("--snapshot-count 0x10").snapshotCount, 16);
  assert.equal(accepted("--snapshot-count 010").snapshotCount, 8);
  assert.equal(accepted("--election-timeout 0x1_388").electionMs, 5000);
  assert.equal(accepted("--grpc-keepalive-interval 1h30m").keepAlive.intervalMs, 5_400_000);
  assert.equal(accepted("--quota-backend-bytes -1").quotaBackendBytes, undefined);
  assert.equal(accepted("--quota-backend-bytes 9223372036854775807").quotaBackendBytes, Number.MAX_SAFE_INTEGER);
  assert.equal(accepted(["--wal-dir", "", "--"]).walDir, undefined);
});

for (const [argv, error] of refusals) test(`etcd ${argv} is refused`, () => assert.equal(errorOf(argv), error));

test("a flag parsing error exits with code 2 and prints the usage, as in Go, and other configuration errors exit with code 1", () => {
  const exit = (argv: string) => {
    const result = parse(argv);
    assert.ok("ok" in result && !result.ok);
    return [result.exitCode, result.usage !== undefined];
  };
  assert.deepEqual(exit("--foo"), [2, true]);
  assert.deepEqual(exit("--pre-vote=x"), [2, true]);
  assert.deepEqual(exit("--heartbeat-interval x"), [2, true]);
  assert.deepEqual(exit("--backup-url file:///b --backup-interval x"), [2, true]);
  assert.deepEqual(exit("bla"), [1, false]);
  assert.deepEqual(exit("--election-timeout 100"), [1, false]);
});

test("only --proxy and --experimental-enable-v2v3 are marked as not available in the flag table", () => {
  const later = [...flagRows.values()].filter((row) => row.status === "later");
  assert.deepEqual(
    later.map(({ name }) => name),
    ["proxy", "experimental-enable-v2v3"],
  );
});

test("a current flag that has no effect, and no warning of its own, is accepted with one warning, or with none at its default value", () => {
  const inert = [...flagRows.values()].filter((row) => row.status === "inert" && !row.isOld && !row.hasOwnWarning);
  for (const row of inert) {
    const values: Record<string, string> = { switch: row.value === "true" ? "false" : "true", duration: "7s" };
    const value = values[row.kind] ?? (row.choices === undefined ? "7" : "gone");
    const noted = warningsOf(`--name m1 --data-dir d --${row.name}=${value}`);
    assert.equal(noted.length, 1, row.name);
    assert.ok(noted[0]?.startsWith(`--${row.name} has no effect in this server (`), noted[0]);
    assert.deepEqual(warningsOf(["--name=m1", "--data-dir=d", `--${row.name}=${row.value}`]), [], row.name);
  }
});

test("repeated --feature-gates accumulate, gates without effect cause warnings, and SetMemberLocalAddr sets localPeerAddress", () => {
  const gates = "--feature-gates=PriorityRequest=true --feature-gates=LeaseCheckpoint=false,FastLeaseKeepAlive=true";
  assert.deepEqual(warningsOf(`--name m1 --data-dir d ${gates}`), [
    "feature gate PriorityRequest=true has no effect in this server: requests are not prioritized",
    "feature gate LeaseCheckpoint=false has no effect in this server: " +
      "long leases are always checkpointed, unless a member runs Go etcd",
  ]);
  const urls = "--initial-advertise-peer-urls http://127.0.0.1:1,http://localhost:1,http://10.0.0.7:1";
  assert.equal(accepted(`--feature-gates SetMemberLocalAddr=true ${urls}`).localPeerAddress, "10.0.0.7");
  assert.equal(accepted(urls).localPeerAddress, undefined);
});

test("corruption checks are configured by the feature gates and flags of 3.7, or by the experimental flags of 3.5", () => {
  const checksOf = (words: string) => {
    const { initialCorruptCheck, corruptCheckMs, compactHashCheckMs } = accepted(words);
    return [initialCorruptCheck, corruptCheckMs, compactHashCheckMs];
  };
  assert.deepEqual(checksOf(""), [false, 0, 0]);
  assert.deepEqual(checksOf("--feature-gates InitialCorruptCheck=true,CompactHashCheck=true"), [true, 0, 60_000]);
  assert.deepEqual(checksOf("--corrupt-check-time 1s --compact-hash-check-time 5s"), [false, 1_000, 0]);
  const old = "--experimental-initial-corrupt-check --experimental-corrupt-check-time 1s";
  const oldHash = "--experimental-compact-hash-check-enabled --experimental-compact-hash-check-time 5s";
  for (const compat of ["", "--compat 3.4 "])
    assert.deepEqual(checksOf(`${compat}${old} ${oldHash}`), [true, 1_000, 5_000]);
});

test("environment variables set flags, and setting both a flag and its environment variable is an error, as in etcd", () => {
  assert.equal(accepted("", { env: { ETCD_NAME: "m1", ETCD_DATA_DIR: "" } }).name, "m1");
  assert.equal(accepted("", { env: { ETCD_PRE_VOTE: "false" } }).preVote, false);
  assert.equal(accepted("", { env: { ETCD_COMPAT: "3.4" } }).compat, "3.4");
  assert.equal(
    errorOf("", { env: { ETCD_HEARTBEAT_INTERVAL: "x" } }),
    'invalid value "x" for ETCD_HEARTBEAT_INTERVAL: parse error',
  );
  assert.equal(
    errorOf("--name a", { env: { ETCD_NAME: "b" } }),
    'conflicting environment variable "ETCD_NAME" is shadowed by corresponding command-line flag ' +
      "(either unset environment variable or disable flag)",
  );
});

test("unrecognized environment variables are reported without their values", () => {
  const foreign = { ETCD_PORT: "tcp://1.2.3.4", ETCD_USER_PASSWORD: "secret", OTHER: "x", ETCDCTL_API: "3" };
  const old = { ETCD_PROXY: "off", ETCD_DEBUG: "true", ETCD_LOG_PACKAGE_LEVELS: "", ETCD_VERSION: "3.4" };
  const renamed = { ETCD_LOG_OUTPUT: "stdout" };
  const env = { ...foreign, ...old, ...renamed };
  assert.deepEqual(warningsOf("--name m1 --data-dir d", { env }), [
    "unrecognized environment variable: ETCD_DEBUG",
    "unrecognized environment variable: ETCD_LOG_OUTPUT (renamed to ETCD_LOG_OUTPUTS)",
    "unrecognized environment variable: ETCD_PORT",
    "unrecognized environment variable: ETCD_PROXY",
    "unrecognized environment variable: ETCD_USER_PASSWORD",
    "cannot set special environment variable: ETCD_VERSION=3.4",
  ]);
  assert.equal(accepted("", { env }).log.level, "info");
  assert.equal(accepted("--compat 3.4", { env: { ETCD_DEBUG: "true" } }).log.level, "debug");
});

test("deprecated, ignored or risky settings, such as --unsafe-no-fsync, cause warnings", () => {
  const mentions = (argv: string, text: string) =>
    assert.ok(
      warningsOf(argv).some((line) => line.includes(text)),
      `${argv}: ${warningsOf(argv)}`,
    );
  mentions("", "'data-dir' was empty; using default: default.etcd");
  mentions("", "it isn't recommended to use default name");
  mentions("--quota-backend-bytes 9000000000", "quota exceeds the maximum value");
  mentions("--max-request-bytes 20000000", "exceeded recommended request limit");
  mentions("--max-request-bytes 1000000000", "requests of more than 134217728 bytes are rejected");
  mentions("--max-snapshots 3", "--max-snapshots is deprecated in 3.6");
  mentions("--v2-deprecation write-only", "--v2-deprecation is deprecated and scheduled for removal in v3.8.");
  mentions("--bootstrap-defrag-threshold-megabytes 1000", "Skipping defragmentation");
  mentions("--snapshot", "flag is no longer supported - ignoring: --snapshot");
  mentions("--backend-batch-limit 5", "--backend-batch-limit has no effect");
  mentions("--unsafe-no-fsync", "a crash loses acknowledged writes");
  mentions("--auto-tls", "ignoring key and cert files: http://localhost:2379");
  mentions("--client-cert-auth", "ignoring client cert auth for this URL");
});

test("--help lists every flag in flagGroups, and --version prints etcd's format", () => {
  const help = parse("--name x -h --foo");
  assert.ok("help" in help);
  for (const row of flagGroups.flatMap((group) => group.rows))
    assert.ok(help.help.includes(`--${row.name} '`), row.name);
  const version = parse("--version");
  assert.ok("version" in version);
  assert.match(version.version, /^etcd Version: 3\.7\.1\nGit SHA: abc\nNode Version: v20.*\n.*x64\netcd-ts Version: /);
});

test("--help under --compat shows that release's defaults", () => {
  const texts = ["--help", "--compat 3.4 --help"].map((line) => parse(line));
  const counts = texts.map((told) => ("help" in told ? /--snapshot-count '(\d+)'/.exec(told.help)?.[1] : ""));
  assert.notEqual(counts[0], counts[1]);
  assert.equal(counts[1], "100000");
});

test("--version under --compat shows the emulated release, in any flag order", () => {
  for (const [line, wanted] of [
    ["--compat 3.4 --version", "3.4.23"],
    ["--version --compat=2.3", "2.3.8"],
    ["--compat 9.9 --version", "3.7.1"],
  ] as const) {
    const told = parse(line);
    assert.ok("version" in told, line);
    assert.equal(told.version.split("\n")[0], `etcd Version: ${wanted}`);
  }
});

test("the default of --initial-cluster follows --name and the advertised peer URLs, but only if --name is set", () => {
  assert.equal(accepted("--name m1").initialCluster, "m1=http://localhost:2380");
  const own = accepted("--name m1 --initial-advertise-peer-urls http://b:1,http://a:1");
  assert.equal(own.initialCluster, "m1=http://a:1,m1=http://b:1");
  assert.equal(accepted("--initial-advertise-peer-urls http://a:1").initialCluster, "default=http://localhost:2380");
});

test("a member that listens for peers on 0.0.0.0 advertises the host's address in its default peer URL", () => {
  const argv = ["--listen-peer-urls", "http://0.0.0.0:12380"];
  const result = parseConfig({ argv, env: {}, readFile: () => Buffer.of(), parseYaml, build, defaultHost: "10.0.0.7" });
  assert.ok("ok" in result && result.ok);
  assert.deepEqual(result.config.advertisePeerUrls, ["http://10.0.0.7:12380"]);
  assert.deepEqual(result.config.advertiseClientUrls, ["http://localhost:2379"]);
  assert.equal(result.config.initialCluster, "default=http://10.0.0.7:12380");
});

test("--auto-compaction-retention is a number of hours, a duration, or in revision mode a number of revisions", () => {
  const retention = (text: string) => accepted(text).autoCompaction;
  assert.deepEqual(retention("--auto-compaction-retention 2"), { mode: "periodic", retentionMs: 7_200_000 });
  assert.deepEqual(retention("--auto-compaction-retention 30m"), { mode: "periodic", retentionMs: 1_800_000 });
  assert.deepEqual(retention("--auto-compaction-mode revision --auto-compaction-retention 1000"), {
    mode: "revision",
    retentionRevisions: 1000,
  });
});

test("an empty --listen-client-urls keeps the default URL but still requires --advertise-client-urls, as in etcd", () => {
  assert.match(errorOf(["--listen-client-urls", ""]), /^--advertise-client-urls is required/);
  const config = accepted(["--listen-client-urls=", "--advertise-client-urls=http://a:1"]);
  assert.equal(config.listenClientUrls[0]!.text, "http://localhost:2379");
});

test("the client TLS flags are parsed into clientTls", () => {
  const tls = accepted(
    "--cert-file c --key-file k --trusted-ca-file ca --client-cert-auth --client-crl-file r " +
      "--client-cert-allowed-hostname a,b --client-cert-allowed-cn e --client-cert-file cc " +
      "--client-key-file ck --tls-max-version TLS1.2 --cipher-suites TLS_RSA_WITH_AES_128_CBC_SHA --data-dir d",
  ).clientTls;
  assert.deepEqual(tls, {
    certFile: "c",
    keyFile: "k",
    clientCertFile: "cc",
    clientKeyFile: "ck",
    trustedCaFile: "ca",
    crlFile: "r",
    clientCertAuth: true,
    allowedHostnames: ["a", "b"],
    allowedCommonNames: ["e"],
    allowedUris: [],
    usesSpiffe: false,
    autoTls: false,
    selfSignedValidityYears: 1,
    cipherSuites: ["AES128-SHA"],
    minVersion: "TLSv1.2",
    maxVersion: "TLSv1.2",
    fixturesDir: "d/fixtures/client",
  });
});

test("a cipher suite that OpenSSL no longer supports is dropped with a warning", () => {
  const argv = "--cipher-suites TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
  assert.deepEqual(accepted(argv).peerTls.cipherSuites, ["ECDHE-RSA-AES128-GCM-SHA256"]);
  assert.ok(warningsOf(argv).some((line) => line.startsWith("ignoring cipher suite TLS_ECDHE_RSA_WITH_3DES")));
});

test("parseConfig() returns a result for arbitrary arguments, and never throws", () => {
  const names = [...flagRows.keys(), "help", "config-file", "foo"];
  const flag = fc.tuple(
    fc.constantFrom("-", "--"),
    fc.constantFrom(...names),
    fc.constantFrom("", "=", "=x", "=1", "=true", "=http://127.0.0.1:1"),
  );
  const word = fc.oneof(
    fc.string(),
    flag.map((parts) => parts.join("")),
    fc.webUrl(),
  );
  fc.assert(
    fc.property(fc.array(word, { maxLength: 6 }), (argv) => {
      const result = parse(argv);
      assert.ok("help" in result || "version" in result || typeof result.ok === "boolean");
    }),
    { numRuns: 150 },
  );
});

test("the name, the timeouts and pre-vote give the same configuration as flags, environment variables or config file settings", () => {
  const name = fc.stringMatching(/^[a-z][a-z0-9-]{0,8}$/);
  const ms = fc.integer({ min: 1, max: 10_000 });
  fc.assert(
    fc.property(name, ms, fc.boolean(), (member, heartbeat, preVote) => {
      const election = heartbeat * 5;
      const env = {
        ETCD_NAME: member,
        ETCD_HEARTBEAT_INTERVAL: `${heartbeat}`,
        ETCD_ELECTION_TIMEOUT: `${election}`,
        ETCD_PRE_VOTE: `${preVote}`,
      };
      const yaml =
        `name: "${member}"\nheartbeat-interval: ${heartbeat}\nelection-timeout: ${election}\n` +
        `pre-vote: ${preVote}\n`;
      const flags =
        `--name=${member} --heartbeat-interval ${heartbeat} --election-timeout=${election} ` + `--pre-vote=${preVote}`;
      const typed = accepted(flags);
      assert.deepEqual(accepted("", { env }), typed);
      assert.deepEqual(accepted("--config-file f", { files: { f: yaml } }), typed);
    }),
  );
});

test("--name-servers accepts only IP addresses, with or without a port", () => {
  const servers = ["10.0.0.1", "10.0.0.1:5353", "[fd00::1]:53", "[fd00::1]", "fd00::1"];
  assert.deepEqual(accepted(`--name-servers ${servers.join(",")}`).nameServers, servers);
  for (const bad of ["ns1.example.com", "10.0.0:53", "10.0.0.1:x", "[10.0.0.1", ":53"])
    assert.match(errorOf(`--name-servers 10.0.0.1,${bad}`), /^--name-servers must hold IP addresses/, bad);
});

test("sizes and durations take units, in flags and in the config file", () => {
  assert.equal(accepted("--quota-backend-bytes 8GiB").quotaBackendBytes, 2 ** 33);
  assert.equal(accepted("--config-file f", { files: { f: "max-request-bytes: 2MB" } }).maxRequestBytes, 2e6);
  assert.equal(accepted("--max-request-bytes 0x10b").maxRequestBytes, 267);
  assert.equal(accepted("--audit-log a --audit-log-max-size 1GiB").audit?.rotation.sizeBytesMax, 2 ** 30);
  assert.equal(accepted("--election-timeout 2s").electionMs, 2000);
  assert.equal(accepted("--auth-token-ttl 1d").authTokenTtlSeconds, 86_400);
  assert.equal(accepted("--corrupt-check-time 1d12h").corruptCheckMs, 36 * 3_600_000);
  assert.deepEqual(accepted("--auto-compaction-retention 7d"), accepted("--auto-compaction-retention 168"));
});

test("with a journal, every flag that only tunes Raft causes a warning", () => {
  for (const { name, value, onJournal } of flagRows.values()) {
    if (onJournal !== "ignored") continue;
    const result = JSON.stringify(parse(["--journal-url=postgres://localhost/db", `--${name}=${value}`]));
    assert.ok(result.includes(`--${name} has no effect with --journal-url`), result);
  }
});

test("--early-compaction is off by default, and clears NOSPACE unless that is turned off", () => {
  const switches = (argv: string) => [accepted(argv).earlyCompaction, accepted(argv).autoDisarmNospace];
  assert.deepEqual(switches(""), [false, false]);
  assert.deepEqual(switches("--early-compaction"), [true, true]);
  assert.deepEqual(switches("--early-compaction --auto-disarm-nospace=false"), [true, false]);
});
