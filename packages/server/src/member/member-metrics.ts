/**
 * The `etcd_server_*` and related metrics that the member updates. All but `etcd_ts_*` have etcd's names and meanings.
 */
import { doubling } from "../lib/doubling.ts";
import type { Metrics } from "../ports/index.ts";

/** The member state that gauges read at scrape time. */
export interface MeteredMember {
  readonly leaderId: bigint;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly appliedIndex: number;
  readonly requests: { readonly pendingCount: number };
  readonly local: { readonly backendQuota: { readonly quotaBytes: number | undefined } };
  readonly auth: { readonly store: { readonly revision: number } };
  raftStatus(): { readonly commit: number };
}

/** Declares the gauges that are read from the member at scrape time. */
export function declareGauges(metrics: Metrics, member: MeteredMember): void {
  const flag = (read: () => boolean) => () => (read() ? 1 : 0);
  const gauge = (name: string, help: string, read: () => number) => metrics.gaugeOf({ name, help }, read);
  const hasLeader = flag(() => member.leaderId !== 0n);
  gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", hasLeader);

  const isLeader = flag(() => member.isLeader);
  gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", isLeader);
  const isLearner = flag(() => member.isLearner);
  gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", isLearner);

  const committed = () => member.raftStatus().commit;
  gauge("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.", committed);

  gauge(
    "etcd_server_proposals_applied_total",
    "The total number of consensus proposals applied.",
    () => member.appliedIndex,
  );

  gauge(
    "etcd_server_proposals_pending",
    "The current number of pending proposals to commit.",
    () => member.requests.pendingCount,
  );

  gauge(
    "etcd_server_quota_backend_bytes",
    "Current backend storage quota size in bytes.",
    () => member.local.backendQuota.quotaBytes ?? 0,
  );

  gauge("etcd_debugging_auth_revision", "The current revision of auth store.", () => member.auth.store.revision);
}

/** Declares and returns the metrics that are updated when events occur. */
export function createCounters(metrics: Metrics) {
  const counter = (name: string, help: string) => metrics.counter({ name, help });
  return {
    leaderChanges: counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen."),
    proposalsFailed: counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen."),
    proposalsRepeated: counter(
      "etcd_ts_proposals_repeated_total",
      "The number of proposals that this member submitted again after a leader change or a lost connection.",
    ),
    readIndexesFailed: counter(
      "etcd_server_read_indexes_failed_total",
      "The total number of failed read indexes seen.",
    ),
    slowApplies: counter(
      "etcd_server_slow_apply_total",
      "The total number of slow apply requests (likely overloaded from slow disk).",
    ),
    slowReadIndexes: counter(
      "etcd_server_slow_read_indexes_total",
      "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
    ),
    heartbeatSendFailures: counter(
      "etcd_server_heartbeat_send_failures_total",
      "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
    ),
    learnerPromoteSuccesses: counter(
      "etcd_server_learner_promote_successes",
      "The total number of successful learner promotions while this member is leader.",
    ),
    automaticActions: declareAutomaticActions(metrics),
    /** Returns the counter for a failure reason. Each series is created on its first failure. */
    learnerPromoteFailures: (reason: string) =>
      metrics.counter({
        name: "etcd_server_learner_promote_failures",
        help: "The total number of failed learner promotions (likely learner not ready) while this member is leader.",
        labels: { Reason: reason },
      }),
    snapshotApplying: metrics.gauge({
      name: "etcd_server_snapshot_apply_in_progress_total",
      help: "1 if the server is applying the incoming snapshot. 0 if none.",
    }),
    ...createDiskTimes(metrics),
  } as const;
}

/** Declares and returns the metrics for backend commits, defragmentation and snapshots. */
function createDiskTimes(metrics: Metrics) {
  const histogram = (name: string, help: string, from: { seconds: number; count: number; isFine?: boolean }) => {
    const buckets = doubling(from.seconds, from.count);
    return metrics.histogram({ name, help, buckets, isFine: from.isFine ?? false });
  };
  return {
    defragInflight: metrics.gauge({
      name: "etcd_disk_defrag_inflight",
      help: "Whether or not defrag is active on the member. 1 means active, 0 means not.",
    }),
    defragSeconds: histogram(
      "etcd_disk_backend_defrag_duration_seconds",
      "The latency distribution of backend defragmentation.",
      {
        seconds: 0.1,
        count: 13,
      },
    ),
    snapshotSaveSeconds: histogram(
      "etcd_debugging_snap_save_total_duration_seconds",
      "The total latency distributions of save called by snapshot.",
      {
        seconds: 0.001,
        count: 14,
      },
    ),
    snapshotSendSeconds: histogram(
      "etcd_disk_backend_snapshot_duration_seconds",
      "The latency distribution of backend snapshots.",
      { seconds: 0.01, count: 17 },
    ),
    commitSeconds: histogram(
      "etcd_disk_backend_commit_duration_seconds",
      "The latency distributions of commit called by backend.",
      {
        seconds: 0.001,
        count: 14,
        isFine: true,
      },
    ),
  } as const;
}

/** The member's metrics that are updated when events occur. */
export type MemberCounters = ReturnType<typeof createCounters>;

/**
 * Returns a function that looks up the counter of an automatic action. The counters of the leader's actions are created
 * at 0, so that Prometheus's `increase()` sees their first increment.
 */
function declareAutomaticActions(metrics: Metrics) {
  const counterOf = (action: string, result: "ok" | "failed") =>
    metrics.counter({
      name: "etcd_ts_automatic_actions_total",
      help: "The total number of automatic actions of this member, such as promotions and removals.",
      labels: { action, result },
    });

  for (const action of ["add-learner", "promote", "remove", "replace", "replace-witness", "transfer-leadership"]) {
    counterOf(action, "ok");
    counterOf(action, "failed");
  }
  return counterOf;
}
