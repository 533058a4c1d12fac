import assert from "node:assert/strict";
import { test } from "node:test";
import { parseConfig } from "./parse-config.ts";

function parsed(...argv: string[]) {
  const build = { version: "", ownVersion: "", gitSha: "", nodeVersion: "", os: "", arch: "" };
  const result = parseConfig({ argv, env: {}, readFile: () => new Uint8Array(0), parseYaml: () => ({}), build });
  assert.ok("ok" in result);
  return result.ok ? { priority: result.config.leaderPriority, ...result.config.autopilot } : result.error;
}

test("the autopilot flags override their defaults, and a timeout that is unset, 0 or empty is disabled", () => {
  const off = { priority: 1, deadMemberMs: 0, minVoters: 3, slowDiskMs: 0 };
  assert.deepEqual(parsed(), off);
  assert.deepEqual(parsed("--dead-member-timeout=0", "--slow-disk-timeout="), off);
  const flags = ["--leader-priority=0", "--dead-member-timeout=1d", "--min-voters=5", "--slow-disk-timeout=1m"];
  assert.deepEqual(parsed(...flags), { priority: 0, deadMemberMs: 86_400_000, minVoters: 5, slowDiskMs: 60_000 });
});

test("--dead-member-timeout must be a duration of at least 10s, --min-voters at least 1, and --leader-priority at least 0", () => {
  for (const text of ["600", "9s", "-1h", "soon"])
    assert.match(String(parsed(`--dead-member-timeout=${text}`)), /at least 10s/);
  assert.match(String(parsed("--min-voters=0")), /at least 1/);
  assert.match(String(parsed("--leader-priority=-1")), /invalid value/);
});
