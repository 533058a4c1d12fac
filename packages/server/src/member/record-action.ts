/** Writes an automatic change that a member made to the cluster to the server log and the audit log. */
import { formatId } from "../state/membership/index.ts";
import type { MemberCore } from "./member-core.ts";
import type { AutomaticAction } from "./member-events.ts";

/** Logs the outcome of an automatic action, counts it, and passes it to the audit log. */
export function recordAction({ local }: MemberCore, record: AutomaticAction): void {
  const { ports, events, counters } = local;
  const { action, memberId, reason, error } = record;
  const fields = { action, ...(memberId === undefined ? {} : { "member-id": formatId(memberId) }), reason };

  if (error === undefined) ports.log.info("automatic action", fields);
  else ports.log.warn("automatic action failed", { ...fields, error: error.message });

  counters.automaticActions(action, error === undefined ? "ok" : "failed").inc();
  events.acted.emit(record);
}
