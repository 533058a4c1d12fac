/**
 * Reads the autopilot flags, such as `--dead-member-timeout` and `--target-voters`, which control the leader's
 * automatic actions.
 */

import { parseGoDuration } from "../lib/go-duration.ts";
import { ConfigError, mistyped } from "./config-error.ts";
import type { FlagName } from "./flag-table.ts";
import type { ServerConfig } from "./server-config.ts";
import type { Settings } from "./settings.ts";

/**
 * Minimum of `--dead-member-timeout` and `--slow-disk-timeout`. Below it, a restart or a burst of writes would trigger
 * the action.
 */
const timeoutMsMin = 10_000;

/** Returns this member's leader priority and the autopilot settings, which must be the same on all members. */
export function readAutopilot(settings: Settings): Pick<ServerConfig, "leaderPriority" | "autopilot"> {
  const deadMemberMs = readTimeout(settings, "dead-member-timeout");
  const slowDiskMs = readTimeout(settings, "slow-disk-timeout");
  const minVoters = settings.number("min-voters");
  if (minVoters < 1) throw new ConfigError("--min-voters must be at least 1");
  const targetVoters = settings.number("target-voters");
  if (targetVoters > 0 && targetVoters < minVoters)
    throw new ConfigError(`--target-voters ${targetVoters} is below --min-voters ${minVoters}`);
  const autopilot = {
    deadMemberMs,
    minVoters,
    slowDiskMs,
    ...(targetVoters > 0 && { targetVoters }),
  };
  return { leaderPriority: settings.number("leader-priority"), autopilot };
}

function readTimeout(settings: Settings, name: FlagName<"text">): number {
  const text = settings.text(name);
  const ms = text === "" || text.toLowerCase() === "off" ? 0 : parseGoDuration(text);
  if (ms !== undefined && (ms === 0 || ms >= timeoutMsMin)) return ms;
  throw mistyped(`invalid value "${text}" for --${name}: use off, or a duration of at least 10s, such as 10m or 1d`);
}
