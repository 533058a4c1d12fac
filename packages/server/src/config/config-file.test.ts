import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import { parseConfigFile } from "./config-file.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "", gitSha: "", nodeVersion: "", os: "", arch: "" };
const load = (content: string | Uint8Array, env: Record<string, string> = {}) => {
  const readFile = () => Buffer.from(content);
  return parseConfig({ argv: ["--config-file", "f", "--name", "typed"], env, readFile, parseYaml, build });
};

function accepted(text: string | Uint8Array) {
  const result = load(text, { ETCD_NAME: "from-env", ETCD_NONSENSE: "1" });
  assert.ok("ok" in result && result.ok, JSON.stringify(result));
  return result;
}

test("the settings of Go etcd's sample config file are accepted", () => {
  const text = readFileSync(new URL("../../src/config/testdata/sample.yml", import.meta.url), "utf8");
  const { config } = accepted(text);
  assert.equal(config.enablePprof, true);
  assert.equal(config.name, "sample");
  assert.equal(config.strictReconfigCheck, false);
  assert.deepEqual(config.autoCompaction, { mode: "periodic", retentionMs: 3_600_000 });
  assert.deepEqual(config.clientTls.cipherSuites, ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES256-GCM-SHA384"]);
  assert.equal(config.log.level, "debug");
});

test("with a config file, flags and environment variables are ignored with a warning", () => {
  const { config, warnings } = accepted("data-dir: d\nname: m1\n");
  assert.equal(config.name, "m1");
  assert.deepEqual(warnings, [
    "loaded server configuration, other configuration command line flags " +
      "and environment variables will be ignored if provided: f",
  ]);
});

test("ETCD_CONFIG_FILE selects the config file", () => {
  const result = parseConfig({
    argv: [],
    env: { ETCD_CONFIG_FILE: "/x" },
    readFile: (path) => Buffer.from(`name: read-${path.slice(1)}`),
    parseYaml,
    build,
  });
  assert.ok("ok" in result && result.ok);
  assert.equal(result.config.name, "read-x");
});

test("a duration in the config file is a number of nanoseconds or a Go duration such as 90s", () => {
  assert.equal(accepted("watch-progress-notify-interval: 600000000000").config.watchProgressNotifyIntervalMs, 600_000);
  assert.equal(accepted("watch-progress-notify-interval: 90s").config.watchProgressNotifyIntervalMs, 90_000);
});

test("client-transport-security.allowed-cn sets the allowed common names of client certificates", () => {
  const text = "client-transport-security:\n  trusted-ca-file: ca\n  allowed-cn: [a, b]\n";
  assert.deepEqual(accepted(text).config.clientTls.allowedCommonNames, ["a", "b"]);
});

test("a JSON file is accepted as YAML", () => {
  const text = JSON.stringify({ name: "j", "client-transport-security": { "cert-file": "c", "key-file": "k" } });
  assert.equal(accepted(text).config.clientTls.certFile, "c");
});

test("an empty config file, or a setting with an empty value, keeps the defaults", () => {
  assert.equal(accepted("").config.name, "default");
  assert.equal(accepted("wal-dir:\nclient-transport-security:\n").config.walDir, undefined);
});

test("the largest int64 is accepted in the config file, and clamped to Number.MAX_SAFE_INTEGER", () => {
  assert.equal(accepted("quota-backend-bytes: 9223372036854775807").config.quotaBackendBytes, Number.MAX_SAFE_INTEGER);
});

test("a config file may be UTF-16, start with a byte order mark, and have any line endings", () => {
  const text = "# ü\nname: mé\npre-vote: false\n";
  const utf16 = Buffer.from(text, "utf16le");
  const saved = {
    "UTF-8": Buffer.from(text),
    "UTF-8 with its mark": Buffer.from(`\ufeff${text}`),
    "UTF-16": Buffer.from(`\ufeff${text}`, "utf16le"),
    "UTF-16, high byte first": Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
    "UTF-16 without a mark": utf16,
    "lines that end with CR LF": Buffer.from(text.replaceAll("\n", "\r\n")),
    "copied from a web page": Buffer.from(text.replaceAll(": ", ":\u00a0")),
    "lines that end with CR": Buffer.from(text.replaceAll("\n", "\r")),
  };
  for (const [how, bytes] of Object.entries(saved)) {
    const { name, preVote } = accepted(bytes).config;
    assert.deepEqual([name, preVote], ["mé", false], how);
  }
});

test("invalid UTF-8 is rejected with its line number, never replaced", () => {
  const errorOf = (bytes: Uint8Array) => {
    const result = load(bytes);
    return "ok" in result && !result.ok ? result.error : "accepted";
  };
  const latin1 = Buffer.from("pre-vote: true\r\n\r\nname: mé\r\n", "latin1");
  assert.equal(errorOf(latin1), "cannot read the config file f: line 3 is not UTF-8: save the file as UTF-8");
  assert.match(errorOf(Buffer.from([0xff, 0xfe, 0x61])), /^cannot read the config file f: it is not valid UTF-16/);
});

test("the config file accepts the same spellings of booleans and numbers as Go etcd, such as off, Yes, 8e9 and 8_000", () => {
  const of = (text: string) => accepted(text).config;
  for (const no of ["no", "off", "n", "False"]) assert.equal(of(`pre-vote: ${no}`).preVote, false, no);
  assert.equal(of("strict-reconfig-check: Yes").strictReconfigCheck, true);
  assert.equal(of("quota-backend-bytes: 8e9").quotaBackendBytes, 8_000_000_000);
  assert.equal(of("quota-backend-bytes: 8_000").quotaBackendBytes, 8000);
  assert.equal(of("name: 007").name, "007");
  assert.equal(of("name: null").name, "default");
  assert.deepEqual(of("a: &a m1\nname: *a".replace("a: &a", "initial-cluster-token: &a")).name, "m1");
});

test("settings of older releases map to their current names, or are reported as removed", () => {
  const text = "experimental-warning-unary-request-duration: 1s\nexperimental-set-member-localaddr: true\n";
  const { config, warnings } = accepted(`${text}client-transport-security: {ca-file: , cert-file: }\n`);
  assert.equal(config.warningUnaryRequestMs, 1000);
  assert.ok(
    warnings.includes("experimental-set-member-localaddr in the config file is no longer supported and is ignored"),
  );
});

test("unknown settings, such as those of another program, are ignored with a warning", () => {
  const { config, warnings } = accepted("name: m1\nmember-name-prefix: x\nbackup: {every: 1h}\n");
  assert.equal(config.name, "m1");
  for (const key of ["member-name-prefix", "backup"])
    assert.ok(warnings.includes(`unknown setting "${key}" in the config file has no effect`), warnings.join("\n"));
});

for (const text of [
  "nmae: x",
  "a: &x 1\nb: *x",
  "client-cert-auth: false",
  "client-transport-security: {log-level: debug}",
  "peer-transport-security: {peer-client-cert-auth: true, trusted-ca-file: ca}",
  "peer-transport-security: {ca-file: ca, trusted-ca-file: ca}",
  "cert-file: c\nclient-transport-security: {cert-file: c, key-file: k}",
])
  test(`an unknown key is only a warning if ignoring it does not weaken security: ${JSON.stringify(text)}`, () =>
    assert.match(accepted(text).warnings.join("\n"), /^unknown setting .* has no effect$/m));

test("repeated keys, YAML document separators, merge keys and upper-case keys are interpreted as in Go etcd", () => {
  for (const text of ["name: a\nname: b", "---\nname: b\n---\n# end\n", "base: &x {name: b}\n<<: *x", "Name: b"])
    assert.equal(accepted(text).config.name, "b", text);
});

test("etcd's alternative spellings of log levels, log outputs and the tracing address are accepted", () => {
  const { log } = accepted("log-level: warning\nlog-outputs: ['file:///var/a%20b.log']").config;
  assert.deepEqual([log.level, log.outputs], ["warn", ["/var/a b.log"]]);

  const { tracing } = accepted("enable-distributed-tracing: true\ndistributed-tracing-address: dns:///a:1").config;
  assert.equal(tracing?.address, "a:1");
});

test("with reuse-port in the config file, a listen URL on 0.0.0.0 replaces the other client listeners on the same port", () => {
  const text = "listen-client-urls: http://0.0.0.0:1,http://127.0.0.1:1,http://127.0.0.1:2,http://[::]:1\n";
  const bound = (more: string) => accepted(text + more).config.listenClientUrls.map(({ address }) => address);

  assert.equal(bound("").length, 4);
  assert.deepEqual(bound("socket-options: {reuse-port: true}"), ["0.0.0.0:1", "127.0.0.1:2"]);
});

const refusals: readonly (readonly [string, RegExp])[] = [
  [
    "peer-transport-security: {peer-client-cert-auth: true}",
    /belongs at peer-transport-security.client-cert-auth.*less protected/,
  ],
  ["client-transport-security: {trusted-ca-file: a}\npeer-transport-security: {ca-file: a}", /less protected/],
  ["enable_v2: false", /less protected/],
  ["audit_log: a", /less protected/],
  ["client-transport-securty: {client-cert-auth: true}", /^unknown setting "client-transport-securty"/],
  ["auth_token: jwt", /^unknown setting "auth_token"/],
  [
    "cert-file: x",
    /^unknown setting "cert-file" in the config file \(it belongs at client-transport-security.cert-file\)/,
  ],
  ["client-transport-security: {cert: x}", /^unknown setting "client-transport-security.cert"/],
  ["client-transport-security: yes please", /^invalid client-transport-security/],
  [
    "client-transport-security: {client-cert-auth: maybe}",
    /^invalid value "maybe" for client-transport-security.client-cert-auth/,
  ],
  ["pre-vote: {a: b}", /^invalid value {"a":"b"} for pre-vote/],
  ["heartbeat-interval: [1]", /^invalid value \["1"\] for heartbeat-interval/],
  ["heartbeat-interval: x", /^invalid value "x" for heartbeat-interval in the config file: parse error$/],
  [
    "peer-transport-security: {skip-client-san-verification: 2}",
    /^invalid value "2" for peer-transport-security.skip-client-san-verification/,
  ],
  ["discovery-config: {token: t}", /^both --discovery-token and --discovery-endpoints must be set$/],
  ["- a", /^the config file must be a map of settings/],
  ["a: b: c", /^error parsing the config file: /],
  ["client-transport-security: {trusted-ca-file: a}\nclient-transport-security: {auto-tls: true}", /appears twice/],
  ["name: a\n---\nauth-token: jwt", /settings follow a "---" separator/],
];
for (const [text, error] of refusals)
  test(`the config file is refused: ${JSON.stringify(text)}`, () => {
    const result = load(text);
    assert.ok("ok" in result && !result.ok);
    assert.match(result.error, error);
  });

test("a nested section in place of a setting's value is refused, with the setting's full path", () => {
  const deep = `${"discovery-config: {client: {secure: {cert: {".repeat(1)}}}}}`;
  assert.throws(() => parseConfigFile(deep, { parseYaml, warn() {} }), {
    message: /^invalid value \{\} for discovery-config.client.secure.cert/,
  });
});

test("a merge key shares settings between sections, also from a key that only holds the anchor", () => {
  const tls = "{cert-file: a.crt, key-file: a.key, trusted-ca-file: ca.crt}";
  const written = `client-transport-security: ${tls}\npeer-transport-security: ${tls.replace("ca.crt", "peer.crt")}`;
  const peer = "peer-transport-security:\n  <<: *tls\n  trusted-ca-file: peer.crt";

  for (const client of [
    `client-transport-security: &tls ${tls}`,
    `x-tls: &tls ${tls}\nclient-transport-security: *tls`,
  ]) {
    assert.deepEqual(accepted(`${client}\n${peer}`).config, accepted(written).config);
  }
});

test("brackets and quotes may continue without indentation, and a comment may follow them without a space", () => {
  const spellings = [
    ["a: [\nx,\n\n# note\ny\n]\nb: 1", { a: ["x", "y"], b: "1" }],
    ["a: [\r\n  x,\r\n  y,\r\n]\r\nb: 1", { a: ["x", "y"], b: "1" }],
    ["s:\n  a: [x,\ny]\n  b: 1", { s: { a: ["x", "y"], b: "1" } }],
    ["a: {\nx: [\n1]\n}", { a: { x: ["1"] } }],
    ["a:\n- x\n- y", { a: ["x", "y"] }],
    ["a: \"x,\ny\"\nb: 'x,\ny'", { a: "x, y", b: "x, y" }],
    ['a: "x"# note', { a: "x" }],
  ] as const;
  for (const [text, expected] of spellings) assert.deepEqual(parseYaml(text), expected, text);

  for (const text of ["a: [x\nb: 1", 'a: "x\nb: 1', 'a: "x\nb: "y"']) assert.throws(() => parseYaml(text), /line \d/);
});

test("a root password outside the config file is refused, unless the file enables authentication itself", () => {
  const readFile = () => Buffer.from("name: m");
  const argv = ["--config-file=f", "--initial-root-password-file=p"];
  const refusal = /set initial-root-password-file in the config file f/;
  assert.match(JSON.stringify(parseConfig({ argv, env: {}, readFile, parseYaml, build })), refusal);

  const env = { ETCD_INITIAL_ROOT_PASSWORD_FILE: "p" };
  assert.match(JSON.stringify(load("name: m", env)), refusal);
  assert.ok("config" in load("initial-root-password-file: q", env));
});
