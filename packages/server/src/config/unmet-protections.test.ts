import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };
const peerTls = "--listen-peer-urls=https://127.0.0.1:1 --peer-cert-file=c --peer-key-file=k";

function warningsOf(line: string): string {
  const argv = `--name=m --data-dir=d ${line}`.split(" ");
  const result = parseConfig({ argv, env: {}, readFile: () => Buffer.from(""), parseYaml, build });
  assert.ok("config" in result, JSON.stringify(result));
  return result.warnings.join("\n");
}

test("a setting that gives no protection says why, until the setting that it needs is added", () => {
  const rows: [given: string, warning: RegExp, remedy: string][] = [
    ["--backup-retention=30d", /nothing is backed up/, "--backup-url=file:///b"],
    ["--backup-key-file=k", /encrypts neither/, "--replica-of=file:///b"],
    ["--audit-log-reads", /nothing is audited/, "--audit-log=stdout"],
    ["--tls-min-version=TLS1.3", /nothing is encrypted/, peerTls],
    ["--peer-auto-tls", /ignoring key and cert files: http:..localhost:2380/, peerTls],
    ["--peer-trusted-ca-file=ca", /no certificate is required/, peerTls],
    [`${peerTls} --peer-cert-allowed-cn=m`, /does not restrict incoming/, "--peer-trusted-ca-file=ca"],
    ["--auth-token-ttl=5 --auth-token=jwt,sign-method=HS256,priv-key=k", /lifetime of a JWT/, "--auth-token=simple"],
  ];
  for (const [given, warning, remedy] of rows) {
    assert.match(warningsOf(given), warning);
    assert.equal(warningsOf(`${given} ${remedy}`), "");
  }
});

test("a default that is spelled out, as in etcd's sample file, causes no warning", () => {
  assert.equal(warningsOf("--tls-min-version=TLS1.2 --audit-log-reads=false"), "");
});

test("client certificates without a CA file cause no warning, because only private CAs count", () => {
  assert.equal(warningsOf(`${peerTls} --peer-client-cert-auth`), "");
});
