/** The health section of a member's report to its peers. The leader decides on automatic actions from it. */

import { type AutopilotSettings, jsonSection, type Member, type ReportSection } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { isAmount, settingsOf } from "./settings.ts";

/** The section of a member's report to its peers that holds a `HealthReport`. */
export const healthSection: ReportSection<HealthReport> = {
  name: "health",
  codec: jsonSection(validated),
};

/** One member's view of itself. IDs are hexadecimal, and times are durations, so that clocks need not agree. */
export interface HealthReport {
  readonly id: string;
  /** The ID of the member's leader; "0" if the member has no leader or is shutting down. */
  readonly leader: string;
  readonly appliedIndex: number;
  /** The time since the member started to serve clients; undefined if it does not serve them yet. */
  readonly servingMs: number | undefined;
  readonly priority: number;
  readonly wantsPromotion: boolean;
  readonly flags: AutopilotSettings;
  readonly fsyncMs: number | undefined;
  /**
   * The target of the last `move-leader` request that the member received as leader. `movedAgoMs` is the age of that
   * request.
   */
  readonly movedTo: string | undefined;
  readonly movedAgoMs: number | undefined;
}

/** Requests a member's report. Resolves with undefined if no valid report arrives, or a different member responds. */
export async function requestHealthReport(member: Member, id: bigint): Promise<HealthReport | undefined> {
  const { value } = await member.reportOf(id, healthSection);
  return value?.id === formatId(id) ? value : undefined;
}

function validated(fields: Record<string, unknown>): HealthReport | undefined {
  const { id, leader, appliedIndex, priority } = fields;
  const flags = settingsOf(fields["flags"]);
  if (typeof id !== "string" || !isAmount(appliedIndex) || !isAmount(priority) || flags === undefined) return undefined;

  const amount = (value: unknown) => (isAmount(value) ? value : undefined);
  return {
    id,
    leader: String(leader),
    appliedIndex,
    servingMs: amount(fields["servingMs"]),
    priority,
    wantsPromotion: fields["wantsPromotion"] === true,
    flags,
    fsyncMs: amount(fields["fsyncMs"]),
    movedTo: typeof fields["movedTo"] === "string" ? fields["movedTo"] : undefined,
    movedAgoMs: amount(fields["movedAgoMs"]),
  };
}
