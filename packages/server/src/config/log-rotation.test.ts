import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfig } from "./parse-config.ts";
import type { ServerConfig } from "./server-config.ts";

const build = { version: "3.7.1", gitSha: "abc", nodeVersion: "v20.19.0", os: "linux", arch: "x64" };

function parse(argv: readonly string[]) {
  const result = parseConfig({ argv, env: {}, readFile: () => new Uint8Array(), parseYaml: () => ({}), build });
  assert.ok("ok" in result);
  return result;
}

function accepted(argv: readonly string[]): ServerConfig {
  const result = parse(argv);
  assert.ok(result.ok, JSON.stringify(result));
  return result.config;
}

function errorOf(argv: readonly string[]): string {
  const result = parse(argv);
  assert.ok(!result.ok);
  return result.error;
}

test("--log-rotation-config-json has the settings and defaults of Go's lumberjack, and rotation needs exactly one log file", () => {
  const { log } = accepted([
    ...["--enable-log-rotation", "--log-outputs", "stderr,/var/log/etcd.log"],
    ...["--log-rotation-config-json", '{"MaxSize": 5, "maxage": 7, "compress": true, "other": 1}'],
  ]);
  const sizeBytesMax = 5 * 1024 * 1024;
  const rotation = { sizeBytesMax, ageDaysMax: 7, backupsMax: 0, usesLocalTime: false, compresses: true };
  assert.deepEqual(log.rotation, rotation);
  const file = ["--enable-log-rotation", "--log-outputs", "a.log"];
  assert.equal(accepted(file).log.rotation?.sizeBytesMax, 100 * 1024 * 1024);
  const refusalOf = (json: string) => errorOf([...file, "--log-rotation-config-json", json]);
  assert.match(refusalOf("{"), /^improperly formatted log rotation config: /);
  assert.equal(refusalOf('{"maxsize": "5"}'), "invalid log rotation config: maxsize must be a number");
  const noFile = "--log-outputs requires a single file path when LogRotateConfigJSON is defined";
  assert.equal(errorOf(["--enable-log-rotation"]), noFile);
  assert.equal(errorOf(["--enable-log-rotation", "--log-outputs", "a.log,b.log"]), noFile);
});
