/** The settings of the leader's automatic actions, and the periods that are not configurable. */
import type { AutopilotSettings } from "../../member/index.ts";

/** The settings of a cluster without autopilot flags. */
export const defaultSettings: AutopilotSettings = { deadMemberMs: 0, minVoters: 3, slowDiskMs: 0 };

/** The priority of a member that sets none, including Go members. */
export const defaultPriority = 1;

/** The fixed waiting periods of the automatic actions. The manual documents these values. */
export const periods = {
  /** Minimum time for which a learner must be healthy before it is promoted. */
  promotionMs: 5_000,
  /**
   * Minimum time for which a voter must be unreachable before it is removed as surplus, or to make room for a learner.
   */
  swapMs: 20_000,
  /**
   * Minimum time for which a member must be healthy before it is given leadership, unless the leader is leaving or has
   * priority 0.
   */
  leadershipMs: 15_000,
  /** Maximum to which `leadershipMs` grows for a member that keeps losing the leadership it was given. */
  leadershipMsMax: 600_000,
  /** Time after an operator's `move-leader` during which leadership is not moved for priority or a slow disk. */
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

/** Returns the settings in a parsed JSON value; undefined if one is missing or invalid. `targetVoters` is optional. */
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
