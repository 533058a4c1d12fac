/** Runs and checks schedules, and shrinks a failing one. The same seed gives a byte-identical history. */
import { createHash } from "node:crypto";
import { checkV2 } from "../../checks/v2/v2-check.ts";
import { show } from "../../checks/v3/answers.ts";
import { checkHistory } from "../../checks/v3/check-history.ts";
import { type Outcome, type SimulationParts, simulate } from "./simulate.ts";
import type { Plan } from "./step.ts";

/** The result of running and checking a schedule. */
export interface Verdict {
  readonly outcome: Outcome;
  readonly complaints: readonly string[];
}

/** Runs a schedule and checks its history. */
export async function runPlan(plan: Plan, parts: SimulationParts = {}): Promise<Verdict> {
  const outcome = await simulate(plan, parts);
  return { outcome, complaints: [...checkHistory(outcome), ...checkV2(outcome.v2)] };
}

/** Returns a short hash of the v3 and v2 histories, for comparing runs. */
export function hashOf({ history, v2 }: Outcome): string {
  return createHash("sha256")
    .update(show([history, v2]))
    .digest("hex")
    .slice(0, 16);
}
