/**
 * Fetches the reports that a member serves only for the dashboard: cluster status, the last hour's metrics, and locks.
 */
import type { ClusterReport, HistoryReport, LockReport } from "@etcd-ts/server";
import type { Connection } from "./connection.ts";

/** Fetches the member's reports; see `packages/server/src/api/dashboard/reports.ts`. */
export class MemberPages {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the cluster as this member sees it now. */
  cluster(signal?: AbortSignal): Promise<ClusterReport> {
    return this.#connection.ask("api/cluster", { signal });
  }

  /** Returns a member's metric samples since `sinceMs`, which is a time on that member's clock. */
  history(
    member: string,
    { sinceMs, signal }: { sinceMs: number | undefined; signal: AbortSignal },
  ): Promise<HistoryReport> {
    const since = sinceMs === undefined ? "" : `&since=${Math.round(sinceMs)}`;
    return this.#connection.ask(`api/history?member=${member}${since}`, { signal });
  }

  /** Returns the held locks, those with the most waiters first. */
  locks(signal: AbortSignal): Promise<readonly LockReport[]> {
    return this.#connection.ask("api/locks", { signal });
  }
}
