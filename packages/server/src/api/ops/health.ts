/**
 * Serves `/health`, which checks for alarms, a leader, a working audit log (if any) and a successful read. As in Go
 * etcd, the body is JSON but is sent as text/plain. etcd 3.4 has neither the `reason` field nor the `serializable`
 * parameter.
 */
import type { HttpRequest, HttpResponse, HttpRoute } from "../../ports/index.ts";
import { plainError, refuseMethod } from "../http/index.ts";
import type { HealthCheckOptions } from "./health-checks.ts";
import type { OpsMember } from "./ops-member.ts";

/** Returns the route of `/health`. It counts successful and failed checks in metrics. */
export function createHealth({
  member,
  metrics,
  log,
  compat,
}: HealthCheckOptions & { compat: "3.4" | "3.7" }): HttpRoute {
  const success = metrics.counter({
    name: "etcd_server_health_success",
    help: "The total number of successful health checks",
  });
  const failures = metrics.counter({
    name: "etcd_server_health_failures",
    help: "The total number of failed health checks",
  });

  const respond = (reason: string | undefined): HttpResponse => {
    (reason === undefined ? success : failures).inc();
    const health = String(reason === undefined);
    const body = JSON.stringify(compat === "3.4" ? { health } : { health, reason: reason ?? "" });
    if (reason === undefined) return { status: 200, headers: { "Content-Type": "text/plain; charset=utf-8" }, body };
    log.warn("/health error", { output: body, reason, "status-code": 503 });
    return plainError(503, body);
  };

  return (request) => {
    if (request.path !== "/health") return undefined;
    const refusal = refuseMethod(request.method, ["GET"]);
    return refusal ?? whyUnhealthy(request, { member, compat }).then(respond);
  };
}

async function whyUnhealthy(
  request: HttpRequest,
  { member, compat }: { member: OpsMember; compat: "3.4" | "3.7" },
): Promise<string | undefined> {
  const query = new URLSearchParams(request.query);
  const excluded = query.getAll("exclude");
  const serializable = compat !== "3.4" && query.get("serializable") === "true";
  const alarm = member.alarms().find((name) => !excluded.includes(name));
  if (alarm !== undefined) return `ALARM ${alarm}`;
  if (!serializable && !(await member.hasLeader())) return "RAFT NO LEADER";

  // Skip the audit log for a serializable check. Liveness probes use that check, and a restart would not repair the
  // audit log.
  const auditFailure = serializable ? undefined : member.auditFailure?.();
  if (auditFailure !== undefined) return `AUDIT LOG ERROR:${auditFailure}`;

  const reason = await member.read({ serializable });
  return reason === undefined ? undefined : `RANGE ERROR:${reason}`;
}
