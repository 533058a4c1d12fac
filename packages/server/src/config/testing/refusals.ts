/** The command lines that `parseConfig` must refuse. */

/** Command-line arguments and the expected error message, which is etcd's wherever etcd has one. */
export const refusals: readonly (readonly [string, string])[] = [
  ["--foo", "flag provided but not defined: -foo"],
  ["-foo=1", "flag provided but not defined: -foo"],
  ["--heartbeat-interval x", 'invalid value "x" for flag -heartbeat-interval: parse error'],
  [
    "--heartbeat-interval 99999999999999999999",
    'invalid value "99999999999999999999" for flag -heartbeat-interval: value out of range',
  ],
  ["--heartbeat-interval", "flag needs an argument: -heartbeat-interval"],
  ["--snapshot-count -1", 'invalid value "-1" for flag -snapshot-count: parse error'],
  ["--pre-vote=x", 'invalid boolean value "x" for -pre-vote: parse error'],
  ["--pre-vote false", '"false" is not a valid flag'],
  ["bla", '"bla" is not a valid flag'],
  ["-- bla", '"bla" is not a valid flag'],
  ["-", '"-" is not a valid flag'],
  ["---foo", "bad flag syntax: ---foo"],
  ["--=x", "bad flag syntax: --=x"],
  ["--grpc-keepalive-interval 5", 'invalid value "5" for flag -grpc-keepalive-interval: parse error'],
  [
    "--max-concurrent-streams x",
    'invalid value "x" for flag -max-concurrent-streams: strconv.ParseUint: parsing "x": invalid syntax',
  ],
  [
    "--max-concurrent-streams 4294967296",
    'invalid value "4294967296" for flag -max-concurrent-streams: strconv.ParseUint: ' +
      'parsing "4294967296": value out of range',
  ],
  ["--initial-cluster-state bla", 'invalid value "bla" for flag -initial-cluster-state: invalid value'],
  [
    "--listen-client-urls foo",
    'invalid value "foo" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: foo',
  ],
  [
    "--listen-client-urls http://a",
    'invalid value "http://a" for flag -listen-client-urls: URL address does not have the form "host:port": http://a',
  ],
  [
    "--listen-peer-urls http://1.1.1.1:1/x",
    'invalid value "http://1.1.1.1:1/x" for flag -listen-peer-urls: URL must not contain a path: http://1.1.1.1:1/x',
  ],
  [
    "--listen-peer-urls 1.1.1.1:1",
    'invalid value "1.1.1.1:1" for flag -listen-peer-urls: parse "1.1.1.1:1": ' +
      "first path segment in URL cannot contain colon",
  ],
  ["--cors x", 'invalid value "x" for flag -cors: URL scheme must be http, https, unix, or unixs: x'],
  ["--feature-gates X", 'invalid value "X" for flag -feature-gates: missing bool value for X'],
  [
    "--feature-gates X=y",
    'invalid value "X=y" for flag -feature-gates: invalid value of X=y, err: strconv.ParseBool: ' +
      'parsing "y": invalid syntax',
  ],
  ["--feature-gates X=true", "unrecognized feature gate: X"],
  [
    "--feature-gates LeaseCheckpointPersist=true",
    "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint",
  ],
  ["--listen-peer-urls http://foo:1", "expected IP in URL for binding (http://foo:1)"],
  [
    "--listen-client-urls http://foo:1 --advertise-client-urls http://a:1",
    "expected IP in URL for binding (http://foo:1)",
  ],
  ["--listen-metrics-urls http://:1", "expected IP in URL for binding (http://:1)"],
  [
    "--advertise-client-urls http://:1",
    '--advertise-client-urls "http://:1" must be in the format "host:port", ' +
      '"unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host (http://:1))',
  ],
  [
    "--compat 3.4 --advertise-client-urls http://:1",
    '--advertise-client-urls "http://:1" must be "host:port" (unexpected empty host (http://:1))',
  ],
  [
    "--initial-advertise-peer-urls http://:1",
    '--initial-advertise-peer-urls "http://:1" must be "host:port" (unexpected empty host (http://:1))',
  ],
  [
    "--listen-client-urls http://127.0.0.1:1",
    "--advertise-client-urls is required when --listen-client-urls is set explicitly",
  ],
  ["--heartbeat-interval 0", "--heartbeat-interval must be >0 (set to 0ms)"],
  ["--election-timeout 0", "--election-timeout must be >0 (set to 0ms)"],
  ["--election-timeout 100", "--election-timeout[100ms] should be at least as 5 times as --heartbeat-interval[100ms]"],
  ["--election-timeout 60000", "--election-timeout[60000ms] is too long, and should be set less than 50000ms"],
  ["--auto-compaction-mode=", "undefined auto-compaction-mode"],
  ["--auto-compaction-mode x", 'unknown auto-compaction-mode "x"'],
  ["--auto-compaction-retention x", 'error parsing CompactionRetention: time: invalid duration "x"'],
  ["--auto-compaction-retention -5m", 'error parsing CompactionRetention: time: invalid duration "-5m"'],
  [
    "--auto-compaction-mode revision --auto-compaction-retention y",
    'error parsing CompactionRetention: time: invalid duration "y"',
  ],
  ["--compact-hash-check-time 0s", "--compact-hash-check-time must be >0 (set to 0s)"],
  ["--logger x", 'unknown logger option "x"'],
  ["--log-level x", 'unrecognized level: "x"'],
  ["--log-format x", "unknown log format: x, supported values json, console"],
  ["--log-outputs default,stdout", 'multi logoutput for "default" is not supported yet'],
  ["--tls-min-version TLS1.1", 'unexpected TLS version "TLS1.1" (must be one of: TLS1.2, TLS1.3)'],
  ["--tls-min-version TLS1.3 --tls-max-version TLS1.2", "min version (TLS1.3) is greater than max version (TLS1.2)"],
  [
    "--tls-min-version TLS1.3 --cipher-suites TLS_RSA_WITH_AES_128_CBC_SHA",
    "cipher suites cannot be configured when only TLS1.3 is enabled",
  ],
  ["--cipher-suites TLS_X", 'unexpected TLS cipher suite "TLS_X"'],
  [
    "--cipher-suites TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    'none of the TLS cipher suites "TLS_RSA_WITH_3DES_EDE_CBC_SHA" is available',
  ],
  ["--cert-file a", "KeyFile and CertFile must both be present[key: , cert: a]"],
  ["--auto-tls --self-signed-cert-validity 0", "selfSignedCertValidity is invalid,it should be greater than 0"],
  ["--client-crl-file f", "--client-crl-file needs --client-cert-auth or --trusted-ca-file"],
  ["--client-cert-allowed-hostname a", "--client-cert-allowed-hostname needs --client-cert-auth or --trusted-ca-file"],
  [
    "--listen-client-urls https://127.0.0.1:1 --advertise-client-urls https://a:1",
    "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme",
  ],
  [
    "--listen-metrics-urls https://127.0.0.1:1",
    "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url https://127.0.0.1:1",
  ],
  [
    "--listen-peer-urls https://127.0.0.1:1",
    "cannot listen on TLS for 127.0.0.1:1: KeyFile and CertFile are not presented",
  ],
  ["--compat 9", "--compat 9 is not a supported release (available: 0.2, 0.3, 0.4, 2.3, 3.4, 3.7)"],
  [
    "--compat 3.4 --proxy on",
    '--proxy is not available yet in this server (set to "on"; only its default "off" is accepted)',
  ],
  [
    "--listen-client-urls http://127.0.0.1:1?dialect=0.5 --advertise-client-urls http://a:1",
    'dialect "0.5" of --listen-client-urls http://127.0.0.1:1?dialect=0.5 is not available in this server (0.2, ' +
      "0.3, 0.4, 2.3, 3.4, 3.7)",
  ],
  [
    "--listen-client-urls http://127.0.0.1:1?x=1 --advertise-client-urls http://a:1",
    'unknown parameter "x" in --listen-client-urls http://127.0.0.1:1?x=1',
  ],
  [
    "--listen-peer-urls http://127.0.0.1:1?dialect=3.4",
    "unexpected parameters in --listen-peer-urls http://127.0.0.1:1?dialect=3.4",
  ],
  ["--v2-deprecation maybe", 'invalid value "maybe" for flag -v2-deprecation: invalid value "maybe"'],
  ["--v2-deprecation not-yet", 'invalid value "not-yet" for flag -v2-deprecation: invalid value "not-yet"'],
  ["--v2-deprecation gone,x", 'invalid value "gone,x" for flag -v2-deprecation: invalid value "x"'],
  ["--version=x", 'invalid boolean value "x" for -version: parse error'],
  ["--config-file nope", "cannot read the config file nope: no such file"],
];
