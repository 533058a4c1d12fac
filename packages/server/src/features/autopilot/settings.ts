/** The settings of the leader's automatic actions, and the periods that are not configurable. */
import type { AutopilotSettings } from "../../member/index.ts";

/** The settings of a cluster without autopilot flags. */
export const defaultSettings: AutopilotSettings = { deadMemberMs: 0, minVoters: 3, slowDiskMs: 0 };

/** The priority of a member that sets none, including Go members and earlier releases. */
export const defaultPriority = 1;

/** The fixed periods of the automatic actions, which the manual states. */
export const periods = {
  /** A learner must be healthy for this long before it is promoted. */
  promotionMs: 5_000,
  /** A voter must be unreachable for this long before a learner takes its place. */
  swapMs: 20_000,
  /** A member must be healthy for this long before it is given leadership. */
  leadershipMs: 15_000,
  /** The limit of that period for a member that keeps losing the leadership it was given. */
  leadershipMsMax: 600_000,
  /** A leader that an operator chose with `move-leader` stays for this long. */
  moveLeaderMs: 600_000,
} as const;

/** Returns whether two sets of settings have the same values. */
export function isSameSettings(left: AutopilotSettings, right: AutopilotSettings): boolean {
  return (
    left.deadMemberMs === right.deadMemberMs &&
    left.minVoters === right.minVoters &&
    left.targetVoters === right.targetVoters &&
    left.slowDiskMs === right.slowDiskMs
  );
}

/** Returns the settings in a parsed JSON value; undefined if one is missing or invalid. */
export function settingsOf(value: unknown): AutopilotSettings | undefined {
  const { deadMemberMs, minVoters, slowDiskMs, targetVoters } = (value ?? {}) as Record<string, unknown>;
  const isValid = isAmount(deadMemberMs) && isAmount(minVoters) && isAmount(slowDiskMs);
  const target = isAmount(targetVoters) && targetVoters > 0 ? { targetVoters } : {};
  return isValid ? { deadMemberMs, minVoters, slowDiskMs, ...target } : undefined;
}

/** Returns whether a parsed JSON value is a finite number that is not negative. */
export function isAmount(value: unknown): value is number {
  return typeof value === "number" && Number.isFinite(value) && value >= 0;
}
