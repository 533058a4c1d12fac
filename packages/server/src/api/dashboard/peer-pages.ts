/**
 * The endpoints that serve other members' dashboards, on the peer port. Any client of that port is trusted like a
 * member.
 */
import type { HttpRequest, HttpResponse } from "../../ports/index.ts";
import type { FigureHistory } from "./figure-history.ts";
import { jsonResponse } from "./json-responses.ts";
import { type ActivitySources, activityReports } from "./member-activity.ts";

const historyPrefix = "/dashboard/history/";

/**
 * Returns the peer URL path of a member's metrics history since `sinceMs`, or of its whole history if `sinceMs` is
 * undefined.
 */
export function historyPath(sinceMs: number | undefined): string {
  return `${historyPrefix}${sinceMs ?? ""}`;
}

/** Returns the path of a member's report on a topic. */
export function activityPath(topic: string): string {
  return `/dashboard/activity/${topic}`;
}

/** Responds to another member's request for dashboard data. Returns undefined for any other request. */
export function servePeer(
  { history, ...sources }: ActivitySources & { readonly history: FigureHistory },
  { path, method }: Pick<HttpRequest, "path" | "method">,
): HttpResponse | undefined {
  if (method !== "GET") return undefined;
  for (const [topic, report] of Object.entries(activityReports))
    if (path === activityPath(topic)) return jsonResponse(report(sources));
  const since = path.startsWith(historyPrefix) ? path.slice(historyPrefix.length) : undefined;
  if (since === undefined || !/^\d*$/.test(since)) return undefined;
  return jsonResponse(history.since(since === "" ? undefined : Number(since)));
}
