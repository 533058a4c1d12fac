/** The state of a member's continuous backup, for `etcdctl snapshot backup-status`, the dashboard and the metrics. */

import { backuppb } from "@etcd-ts/proto";
import type { Clock, Counter, Metrics } from "../../ports/index.ts";
import type { ArchivePoint, BackupAdvice } from "./archive/index.ts";
import type { TimelineRecord } from "./timeline-record.ts";

/** The state of the archive, as one member sees it. A member on standby learns it from listings, a few seconds late. */
export interface BackupStatus {
  /** The URL of the destination, without credentials. */
  readonly url: string;
  /** The current timeline; empty until the cluster has chosen one. */
  readonly timeline: string;
  readonly isUploading: boolean;
  readonly newestRestorable: ArchivePoint | undefined;
  readonly oldestRestorable: ArchivePoint | undefined;
  readonly lastSnapshot: ArchivePoint | undefined;
  /** The age of the oldest change that is not restorable yet; 0 if there is none. */
  readonly lagMs: number;
  /** The reason why a default restore may lose more changes than `lagMs` implies; undefined if there is none. */
  readonly error: string | undefined;
  readonly advice?: BackupAdvice | undefined;
  readonly restore?: TimelineRecord["restore"];
  /**
   * The ID of the encryption key, which objects carry in plaintext. Undefined without a key, or until the key file is
   * read.
   */
  readonly keyId: string | undefined;
}

/**
 * Converts a backup status to the API's response. For undefined, which means that the member has no continuous backup,
 * the response is empty.
 */
export function backupStatusResponse(status: BackupStatus | undefined): backuppb.BackupStatusResponse {
  if (status === undefined) return backuppb.BackupStatusResponse.create({});

  const { isUploading: uploading, lagMs, error = "", advice: { needsChoice = false, restore } = {} } = status;
  const remedy = { needsChoice, restoreTimeline: restore?.timeline ?? "", restoreEnd: restore?.end ?? "" };
  return { ...status, ...remedy, uploading, lagMs: Math.round(lagMs), error };
}

/** The counters of continuous backup. */
export interface BackupCounters {
  readonly failures: Counter;
  readonly gaps: Counter;
  readonly snapshots: Counter;
}

/** Declares the `etcd_backup_…` metrics, and returns the counters among them. */
export function declareBackupMetrics(
  { metrics, clock }: { readonly metrics: Metrics; readonly clock: Clock },
  status: () => BackupStatus,
): BackupCounters {
  const gauge = (name: string, help: string, read: (status: BackupStatus) => number) =>
    metrics.gaugeOf({ name: `etcd_backup_${name}`, help }, () => read(status()));
  const counter = (name: string, help: string) => metrics.counter({ name: `etcd_backup_${name}`, help });
  gauge(
    "lag_seconds",
    "Age of the oldest change that cannot be restored yet; 0 if there is none.",
    ({ lagMs }) => lagMs / 1000,
  );
  gauge(
    "newest_restorable_age_seconds",
    "Age of the newest restorable change. It also grows while the cluster is idle.",
    (now) =>
      Math.max(0, now.newestRestorable === undefined ? now.lagMs : clock.wallMs() - now.newestRestorable.timeMs) / 1000,
  );
  gauge(
    "newest_restorable_revision",
    "The newest restorable revision; 0 if there is none.",
    (now) => now.newestRestorable?.revision ?? 0,
  );
  gauge(
    "last_snapshot_timestamp_seconds",
    "Unix time of the newest full snapshot; 0 if there is none.",
    (now) => (now.lastSnapshot?.timeMs ?? 0) / 1000,
  );
  gauge(
    "restore_timestamp_seconds",
    "Unix time at which the cluster began from a restore or a promotion; 0 if it never did.",
    ({ restore }) => (restore?.startMs ?? 0) / 1000,
  );
  gauge(
    "restore_data_age_seconds",
    "Age that the restored data had at that time; 0 without a restore, NaN if it is unknown.",
    ({ restore }) => (restore?.startMs ? Math.max(0, restore.startMs - (restore.dataMs ?? Number.NaN)) / 1000 : 0),
  );
  gauge("uploading", "1 if this member uploads, 0 if it is on standby.", ({ isUploading }) => Number(isUploading));
  gauge("failing", "1 unless a default restore would give the cluster's state as of the lag.", ({ error }) =>
    Number(error !== undefined),
  );
  return {
    failures: counter("failures_total", "Failed attempts to list, upload to or prune the archive."),
    gaps: counter(
      "gaps_total",
      "Gaps that this member left in the archive, because the log no longer had the entries.",
    ),
    snapshots: counter("snapshots_total", "Full snapshots that this member has uploaded."),
  };
}
