import assert from "node:assert/strict";
import { test } from "node:test";
import { parseProxyFlags } from "./proxy-config.ts";

test("parseProxyFlags() parses list, string and boolean flags as etcd's grpc-proxy does, and returns help without arguments", () => {
  const parsed = parseProxyFlags(["start", "--endpoints=a:1,b:2", "--listen-addr", "c:3", "--debug", "--enable-pprof"]);
  assert.ok(parsed !== "help");
  const { endpoints, "listen-addr": address, debug, "max-send-bytes": size } = parsed;
  assert.deepEqual([endpoints, address, debug, size], [["a:1", "b:2"], "c:3", true, 0]);
  assert.equal(parsed["enable-pprof"], true);
  assert.equal(parseProxyFlags([]), "help");
});

test("the proxy's flags may precede the start command", () => {
  assert.deepEqual(parseProxyFlags(["--endpoints", "a:1", "start"]), parseProxyFlags(["start", "--endpoints=a:1"]));
});

for (const [words, error] of [
  [["stop"], /^unknown command "stop"/],
  [["start", "--wrong"], /^unknown flag: --wrong$/],
  [["start", "--endpoints"], /^flag needs an argument: --endpoints$/],
  [["start", "--resolver-prefix", "x"], /^invalid resolver-ttl 0$/],
  [["start", "--resolver-ttl", "5"], /^invalid resolver-prefix ""$/],
  [["start", "--experimental-leasing-prefix", "x"], /^--experimental-leasing-prefix is not supported/],
  [["start", "--auto-tls", "--self-signed-cert-validity", "0"], /^selfSignedCertValidity is invalid/],
  [["start", "--cert-file", "x"], /^KeyFile and CertFile must both be present/],
  [["start", "--trusted-ca-file", "x"], /^KeyFile and CertFile must both be present/],
  [["start", "--tls-min-version", "TLS1.3", "--tls-max-version", "TLS1.2"], /is greater than max version/],
  [["start", "--tls-min-version", "TLS1.3", "--listen-cipher-suites", "x"], /^cipher suites cannot be configured/],
  [["start", "--tls-min-version", "SSL3"], /^unexpected TLS version "SSL3"$/],
  [["start", "--dial-keepalive-time", "soon"], /^invalid argument "soon" for "--dial-keepalive-time" flag/],
  [["start", "--auto-tls=yes"], /^invalid argument "yes" for "--auto-tls" flag/],
  [["start", "--max-recv-bytes=1XB"], /^invalid argument "1XB" for "--max-recv-bytes" flag/],
  [["start", "--max-concurrent-streams=-1"], /^invalid argument "-1" for "--max-concurrent-streams" flag/],
] as const) {
  test(`parseProxyFlags() rejects "${words.join(" ")}" with an error that explains why`, () => {
    assert.throws(() => parseProxyFlags(words), { message: error });
  });
}

for (const [words, name, value] of [
  [["--auto-tls=True"], "auto-tls", true],
  [["--auto-tls=T"], "auto-tls", true],
  [["--auto-tls", "--auto-tls=FALSE"], "auto-tls", false],
  [["--max-recv-bytes=8MiB"], "max-recv-bytes", 2 ** 23],
  [["--resolver-prefix=p", "--resolver-ttl=2m"], "resolver-ttl", 120],
  [["--max-recv-bytes=010"], "max-recv-bytes", 8],
  [["--dial-keepalive-time=1h30m"], "dial-keepalive-time", 5_400_000],
  [["--dial-keepalive-time=.5s500us"], "dial-keepalive-time", 500.5],
  [["--endpoints=a:1", "--endpoints=b:2,c:3"], "endpoints", ["a:1", "b:2", "c:3"]],
  [['--endpoints="a:1",,b:2,', "stray"], "endpoints", ["a:1", "b:2"]],
  [["--max-recv-bytes=10_000"], "max-recv-bytes", 10_000],
  [["--namespace", "-h"], "namespace", "-h"],
] as const) {
  test(`\`${words.join(" ")}\` is parsed as Go parses it`, () => {
    const parsed = parseProxyFlags(["start", ...words]);
    assert.ok(parsed !== "help");
    assert.deepEqual(parsed[name], value);
  });
}

test("a revocation list without client certificates causes a warning", () => {
  const warnings: string[] = [];
  parseProxyFlags(["start", "--auto-tls", "--client-crl-file=f"], (line) => warnings.push(line));
  assert.match(warnings.join(), /no effect without --trusted-ca-file/);
});
