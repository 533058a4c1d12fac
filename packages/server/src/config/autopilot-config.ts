/**
 * Reads the autopilot flags, such as `--dead-member-timeout` and `--target-voters`, which control the leader's
 * automatic actions.
 */

import { parseGoDuration } from "../lib/go-duration.ts";
import type { Parsed } from "../state/membership/index.ts";
import { mistyped } from "./command-line.ts";
import type { FlagName } from "./flag-table.ts";
import type { ServerConfig } from "./server-config.ts";
import type { Settings } from "./settings.ts";

/**
 * Minimum of `--dead-member-timeout` and `--slow-disk-timeout`. Below it, a restart or a burst of writes would trigger
 * the action.
 */
const timeoutMsMin = 10_000;

/** Returns this member's leader priority and the autopilot settings, which must be the same on all members. */
export function readAutopilot(settings: Settings): Parsed<Pick<ServerConfig, "leaderPriority" | "autopilot">> {
  const deadMemberMs = readTimeout(settings, "dead-member-timeout");
  if (!deadMemberMs.ok) return deadMemberMs;
  const slowDiskMs = readTimeout(settings, "slow-disk-timeout");
  if (!slowDiskMs.ok) return slowDiskMs;
  const minVoters = settings.number("min-voters");
  if (minVoters < 1) return { ok: false, error: "--min-voters must be at least 1" };
  const targetVoters = settings.number("target-voters");
  if (targetVoters > 0 && targetVoters < minVoters)
    return { ok: false, error: `--target-voters ${targetVoters} is below --min-voters ${minVoters}` };
  const autopilot = {
    deadMemberMs: deadMemberMs.value,
    minVoters,
    slowDiskMs: slowDiskMs.value,
    ...(targetVoters > 0 && { targetVoters }),
  };
  return { ok: true, value: { leaderPriority: settings.number("leader-priority"), autopilot } };
}

function readTimeout(settings: Settings, name: FlagName<"text">): Parsed<number> {
  const text = settings.text(name);
  const ms = text === "" || text.toLowerCase() === "off" ? 0 : parseGoDuration(text);
  if (ms !== undefined && (ms === 0 || ms >= timeoutMsMin)) return { ok: true, value: ms };
  return mistyped(`invalid value "${text}" for --${name}: use off, or a duration of at least 10s, such as 10m or 1d`);
}
