import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfig } from "./parse-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };

function parse(line: string) {
  const argv = line.split(" ");
  const result = parseConfig({ argv, env: {}, readFile: () => new Uint8Array(), parseYaml: () => ({}), build });
  assert.ok("ok" in result);
  return result.ok ? result.config.tracing : result.error;
}

test("tracing is off by default, and its default collector is the standard port on localhost", () => {
  assert.equal(parse("--distributed-tracing-sampling-rate -1"), undefined);
  const usual = { address: "localhost:4317", serviceName: "etcd", instanceId: "", samplesPerMillion: 0 };
  assert.deepEqual(parse("--enable-distributed-tracing"), usual);
  assert.deepEqual(parse("--compat 3.4 --experimental-enable-distributed-tracing"), usual);
});

test("an invalid sampling rate and an address without a port are rejected", () => {
  const refusal = (reason: string) => `distributed tracing configurition is not valid: (${reason})`;
  const rate = (text: string) => parse(`--enable-distributed-tracing --distributed-tracing-sampling-rate ${text}`);
  assert.equal(rate("-1"), refusal("tracing sampling rate must be positive"));
  assert.equal(rate("1000001"), refusal("tracing sampling rate must be less than 1000000"));
  const address = parse("--enable-distributed-tracing --distributed-tracing-address collector");
  assert.equal(address, refusal(`--distributed-tracing-address must be host:port, not "collector"`));
});
