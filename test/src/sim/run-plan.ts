/** Runs and checks schedules, and shrinks a failing one. The same seed gives a byte-identical history. */
import { createHash } from "node:crypto";
import { show } from "./model/answers.ts";
import { checkHistory } from "./model/check-history.ts";
import { type Outcome, type SimulationParts, simulate } from "./simulate.ts";
import type { Plan } from "./step.ts";
import { checkV2 } from "./v2-check.ts";

/** The result of running and checking a schedule. */
export interface Verdict {
  readonly outcome: Outcome;
  readonly complaints: readonly string[];
}

/** Runs a schedule and checks its history. */
export async function runPlan(plan: Plan, parts: SimulationParts = {}): Promise<Verdict> {
  const outcome = await simulate(plan, parts);
  parts.pulse?.beat(plan.durationMs);
  return { outcome, complaints: [...checkHistory(outcome), ...checkV2(outcome.v2)] };
}

/** Returns a short hash of the v3 and v2 histories, for comparing runs. */
export function hashOf({ history, v2 }: Outcome): string {
  return createHash("sha256")
    .update(show([history, v2]))
    .digest("hex")
    .slice(0, 16);
}
