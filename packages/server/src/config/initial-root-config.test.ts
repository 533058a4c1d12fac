import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { parseYaml } from "../adapters/index.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };
const byCertificate = "--initial-root-auth=certificate";
const byPassword = "--initial-root-password-file=root.txt";
const https = ["--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1"];
const mutualTls = [...https, "--cert-file=c", "--key-file=k", "--client-cert-auth"];

/** Parses a command line, and returns its `initialRoot` settings or the error. */
function read(argv: string[], file = ""): unknown {
  const result = parseConfig({ argv, env: {}, readFile: () => Buffer.from(file), parseYaml, build });
  if ("error" in result) return result.error;
  assert.ok("config" in result);
  return result.config.initialRoot;
}

test("the initial root user can be configured to log in with a certificate, a password or both", () => {
  assert.equal(read([]), undefined);
  assert.deepEqual(read([byCertificate, ...mutualTls]), { passwordFile: undefined });
  assert.deepEqual(read([byPassword]), { passwordFile: "root.txt" });
  assert.deepEqual(read([byCertificate, byPassword, ...mutualTls]), { passwordFile: "root.txt" });
  assert.deepEqual(read(["--config-file=f"], "initial-root-password-file: /root.txt"), { passwordFile: "/root.txt" });
});

test("settings with which root could not log in are refused", () => {
  assert.match(String(read(["--initial-root-auth=password"])), /unknown --initial-root-auth "password"/);
  assert.match(String(read([byCertificate])), /needs --client-cert-auth/);
  assert.match(String(read([byCertificate, "--client-cert-auth"])), /needs an https URL/);
  assert.match(String(read([byCertificate, ...mutualTls, "--client-cert-allowed-cn=app"])), /needs root in/);

  const onlyWorkloads = ["--client-cert-spiffe", "--client-cert-allowed-uri=spiffe://example.org/app"];
  assert.match(String(read([byCertificate, ...mutualTls, ...onlyWorkloads])), /none as root/);
});

test("a misspelled initial-root-password-file in the config file is an error, because ignoring it would disable authentication", () => {
  assert.match(String(read(["--config-file=f"], "initial-root-pasword-file: password.txt")), /less protected/);
});

test("a replica ignores --initial-root-password-file, because it has the users of its primary", () => {
  assert.equal(read([byPassword, "--replica-of=file:///archive"]), undefined);
});

test("the variables of Bitnami's image set the root password, also with a config file, unless the flag does", () => {
  const rootOf = (argv: string[], env: Record<string, string>) => {
    const result = parseConfig({ argv, env, readFile: () => Buffer.from("name: m"), parseYaml, build });
    assert.ok("config" in result);
    assert.doesNotMatch(inspect(result, { depth: null }), /secret|unrecognized/);
    return result.config.initialRoot;
  };

  const env = { ETCD_ROOT_PASSWORD: "secret" };
  assert.equal(rootOf([], env)?.password?.(), "secret");
  assert.equal(rootOf(["--config-file=f"], env)?.password?.(), "secret");
  assert.deepEqual(rootOf([byPassword], env), { passwordFile: "root.txt" });
  assert.deepEqual(rootOf([], { ...env, ETCD_ROOT_PASSWORD_FILE: "/root" }), { passwordFile: "/root" });
  assert.equal(rootOf([], { ETCD_ROOT_PASSWORD: "" }), undefined);
});
