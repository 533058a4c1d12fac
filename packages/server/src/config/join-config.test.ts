import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };
const join = "--join=http://b:2380,http://a:2380";
const parse = (argv: readonly string[], env: Record<string, string> = {}) =>
  parseConfig({ argv, env, readFile: () => Buffer.from(""), parseYaml, build });

function configOf(argv: readonly string[], env: Record<string, string> = {}) {
  const result = parse(argv, env);
  assert.ok("config" in result);
  return result.config;
}

test("joining is disabled by default, and if ETCD_JOIN and ETCD_BOOTSTRAP_EXPECT are empty", () => {
  assert.equal(configOf([]).join, undefined);
  assert.equal(configOf([], { ETCD_JOIN: "", ETCD_BOOTSTRAP_EXPECT: "" }).join, undefined);
});

test("the peer URLs of --join are sorted, and ETCD_BOOTSTRAP_EXPECT sets the expected number of initial members", () => {
  const urls = ["http://a:2380", "http://b:2380"];
  assert.deepEqual(configOf([join]).join, { urls, bootstrapExpect: 0 });
  assert.deepEqual(configOf([join], { ETCD_BOOTSTRAP_EXPECT: "3" }).join, { urls, bootstrapExpect: 3 });
});

test("--join and --bootstrap-expect are refused with invalid values or conflicting flags", () => {
  const cases: [string[], RegExp][] = [
    [["--bootstrap-expect=3"], /needs --join/],
    [[join, "--bootstrap-expect=4"], /all initial members/],
    [[join, "--force-new-cluster"], /recover --keep this/],
    [[join, "--discovery-srv=example.com"], /discovery/],
    [[join, "--journal-url=postgres://host/db"], /--journal-url/],
    [["--join=a:2380"], /URL/],
  ];
  for (const [argv, expected] of cases) {
    const result = parse(argv);
    assert.match("error" in result ? result.error : "", expected);
  }
});

test("peerAuth.hasMutualTls is true only if every peer listener verifies certificates", () => {
  const tls = ["--peer-cert-file=c", "--peer-key-file=k"];
  const hasMutualTls = (...argv: string[]) => configOf([...tls, ...argv]).peerAuth.hasMutualTls;
  const secure = "--listen-peer-urls=https://127.0.0.1:1";
  const ca = "--peer-trusted-ca-file=ca";
  assert.equal(hasMutualTls(secure, ca), true);
  assert.equal(hasMutualTls(secure), false);
  assert.equal(hasMutualTls(`${secure},http://127.0.0.1:2`, ca), false);
});
