import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "", gitSha: "", nodeVersion: "", os: "", arch: "" };
const optIn = "paths-relative-to-config-file: true\n";
const settings = `name: m1
wal-dir: /var/wal
log-outputs: [stderr, etcd.log]
backup-url: file:///backup
backup-key-file: new.key,/keys/old.key
peer-transport-security:
  trusted-ca-file: tls/ca.crt
`;

function parse(path: string, text: string) {
  return parseConfig({ argv: ["--config-file", path], env: {}, readFile: () => Buffer.from(text), parseYaml, build });
}

function pathsOf(path: string, text: string): unknown[] {
  const result = parse(path, text);
  assert.ok("config" in result, JSON.stringify(result));

  const { dataDir, walDir, log, backup, peerTls } = result.config;
  return [dataDir, walDir, ...log.outputs.toSorted(), backup?.keyFile, peerTls.trustedCaFile];
}

test("by default, a config file's paths are relative to the working directory, as in etcd", () => {
  const unchanged = ["m1.etcd", "/var/wal", "etcd.log", "stderr", "new.key,/keys/old.key", "tls/ca.crt"];
  assert.deepEqual(pathsOf("/etc/m1/etcd.yaml", settings), unchanged);
  assert.deepEqual(pathsOf("etcd.yaml", optIn + settings), unchanged);
});

test("with paths-relative-to-config-file, paths and the default data directory are relative to the config file's folder", () => {
  assert.deepEqual(pathsOf("../a/etcd.yaml", optIn + settings), [
    "../a/m1.etcd",
    "/var/wal",
    "../a/etcd.log",
    "stderr",
    "../a/new.key,/keys/old.key",
    "../a/tls/ca.crt",
  ]);
});

test("a comma in the config file's folder is an error only if a comma-separated list of paths is relative to that folder", () => {
  assert.equal(pathsOf("/a,b/etcd.yaml", `${optIn}data-dir: data`)[0], "/a,b/data");
  assert.match(JSON.stringify(parse("/a,b/etcd.yaml", optIn + settings)), /cannot be relative to \/a,b\//);
});
