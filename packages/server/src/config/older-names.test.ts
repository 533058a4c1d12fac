/** Tests that manifests, systemd units and config files with the flags of 3.4, 3.5 or 3.6 still start a member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseYaml } from "../adapters/index.ts";
import type { Environment } from "./environment.ts";
import { flagRows } from "./flag-table.ts";
import { parseConfig } from "./parse-config.ts";

const build = { version: "", gitSha: "", nodeVersion: "", os: "", arch: "" };

function accepted(argv: string | readonly string[], env: Environment = {}) {
  const words = typeof argv === "string" ? argv.split(" ").filter((word) => word !== "") : argv;
  const result = parseConfig({ argv: words, env, readFile: () => Buffer.of(), parseYaml, build });
  assert.ok("ok" in result && result.ok, JSON.stringify(result));
  return result.config;
}

test("flag names of 3.4, 3.5 and 3.6 are accepted, and current names take precedence", () => {
  const old = [...flagRows.values()].filter((row) => row.isOld);
  for (const row of old) {
    accepted([`--${row.name}=${row.value}`]);
    assert.ok(row.twinOf === undefined || flagRows.has(row.twinOf), row.name);
  }
  const pauseOf = (argv: string, env: Environment = {}) => accepted(argv, env).watchProgressNotifyIntervalMs;
  const name = "--experimental-watch-progress-notify-interval";
  const variable = { ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL: "5s" };
  assert.equal(pauseOf(`${name}=5s`), 5_000);
  assert.equal(pauseOf("", variable), 5_000);
  assert.equal(pauseOf("--watch-progress-notify-interval 7s", variable), 7_000);
  assert.equal(pauseOf(`--watch-progress-notify-interval 7s ${name} 5s`), 7_000);
  assert.equal(accepted("--debug").log.level, "debug");
});

test("values that were defaults in 3.4 or 3.5, such as --logger capnslog, are still accepted under 3.7", () => {
  const env = { ETCD_V2_DEPRECATION: "not-yet" };
  assert.equal(accepted("--logger capnslog --discovery-fallback proxy", env).log.format, "console");
});
