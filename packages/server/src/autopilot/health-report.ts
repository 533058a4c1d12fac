/** The report that a member gives the leader about itself, on the peer port. It changes nothing and holds no secrets. */

import { fieldsOf } from "../joining/index.ts";
import type { AutopilotSettings } from "../member/index.ts";
import { formatId } from "../membership/index.ts";
import type { PeerNetwork } from "../ports/index.ts";
import { isAmount, settingsOf } from "./settings.ts";

/** The peer endpoint that serves a `HealthReport`. */
export const healthReportPath = "/raft/health";

/** One member's view of itself. IDs are hexadecimal, and times are durations, so that clocks need not agree. */
export interface HealthReport {
  readonly id: string;
  /** The leader that it follows; "0" if it has none, or is shutting down. */
  readonly leader: string;
  readonly appliedIndex: number;
  /** The time since it started to serve clients; undefined before that. */
  readonly servingMs: number | undefined;
  readonly priority: number;
  readonly wantsPromotion: boolean;
  readonly flags: AutopilotSettings;
  readonly fsyncMs: number | undefined;
  /** The target of the last `move-leader` that it received as the leader, and how long ago that was. */
  readonly movedTo: string | undefined;
  readonly movedAgoMs: number | undefined;
}

/** Requests a member's report. Resolves with undefined if there is no valid one, or another member responds at its URL. */
export async function requestHealthReport(network: PeerNetwork, memberId: bigint): Promise<HealthReport | undefined> {
  const request = { method: "GET", path: healthReportPath, body: new Uint8Array(0) } as const;
  const answer = await network.request(memberId, request).catch(() => undefined);
  const fields = answer?.status === 200 ? fieldsOf(answer.body) : {};
  const { id, leader, appliedIndex, priority } = fields;
  const flags = settingsOf(fields["flags"]);
  if (id !== formatId(memberId) || !isAmount(appliedIndex) || !isAmount(priority) || flags === undefined)
    return undefined;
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
