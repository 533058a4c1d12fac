import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfigError } from "./config-error.ts";
import { parseGatewayCommand } from "./gateway-command.ts";

function parse(...words: string[]) {
  try {
    return parseGatewayCommand(words);
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    return error.message;
  }
}

test("etcd gateway start has the same defaults as in Go etcd", () => {
  assert.deepEqual(parse("start"), {
    listenAddr: { host: "127.0.0.1", port: 23790 },
    endpoints: [{ host: "127.0.0.1", port: 2379 }],
    discoverySrv: "",
    discoverySrvName: "",
    insecureDiscovery: false,
    trustedCaFile: "",
    retryDelayMs: 60_000,
  });
});

test("a gateway endpoint may have a URL scheme, and a flag's value may follow a space or an equals sign", () => {
  const config = parse(
    "start",
    "--endpoints",
    "https://m1:2379, [::1]:2379",
    "--retry-delay=5s",
    "--insecure-discovery",
  );
  assert.ok(typeof config === "object");
  assert.deepEqual(config.endpoints, [
    { host: "m1", port: 2379 },
    { host: "::1", port: 2379 },
  ]);
  assert.deepEqual([config.retryDelayMs, config.insecureDiscovery], [5000, true]);
});

test("gateway flags may precede the start subcommand", () => {
  const start = (...words: string[]) => assert.deepEqual(parse(...words), parse("start", "--endpoints=m1:1"));
  start("--endpoints=m1:1", "start");
  start("--endpoints", "m1:1", "start");
  assert.equal(parse("--endpoints", "start"), 'unknown command "--endpoints" for "etcd gateway"');
});

test("repeated --endpoints flags accumulate, and an endpoint may be quoted, empty or a full URL", () => {
  const odd = parse("start", '--endpoints="a:1",', "--endpoints=", "--endpoints=//b:2,http://user@c:3?x");
  assert.deepEqual(odd, parse("start", "--endpoints=a:1,b:2,c:3"));
});

test("an argument that is not a flag is ignored with a warning", () => {
  const warnings: string[] = [];
  const parsed = parseGatewayCommand(["start", "", "--insecure-discovery", "true"], (line) => warnings.push(line));

  assert.deepEqual(parsed, parseGatewayCommand(["start", "--insecure-discovery"]));
  assert.equal(warnings.length, 2);
});

const refused: readonly [words: string[], error: string][] = [
  [["stop"], 'unknown command "stop" for "etcd gateway"'],
  [["start", "--endpoints="], "no endpoints found"],
  [["start", "--", "--trusted-ca-file=a"], 'the flags after "--" would be ignored: remove it'],
  [
    ["start", "--insecure-discovery", "false"],
    "the value after --insecure-discovery would be ignored: write --insecure-discovery=false",
  ],
  [["start", "--what"], "unknown flag: --what"],
  [["start", "--endpoints"], "flag needs an argument: --endpoints"],
  [["start", "--endpoints=m1"], 'error parsing endpoint "m1"'],
  [["start", "--listen-addr=m1:99999"], "failed to validate listen address: m1:99999"],
  [["start", "--retry-delay=soon"], 'invalid duration "soon" for --retry-delay'],
  [["start", "--listen-addr=127.0.0.1:2379"], "endpoint 127.0.0.1:2379 should not be the gateway's listen address"],
];

for (const [words, error] of refused)
  test(`etcd gateway ${words.join(" ")} is refused`, () => assert.equal(parse(...words), error));

test("etcd gateway shows its help if it has no subcommand or is given --help", () => {
  assert.equal(parse(), "help");
  assert.equal(parse("start", "--help"), "help");
});
