/** The settings of a member's continuous backup. */
import type { ObjectStore } from "../ports/index.ts";
import type { RecentLimits } from "./recent-entries.ts";

/** The destination and the schedule of continuous backup. The member closes `store` when it stops. */
export interface BackupOptions {
  readonly store: ObjectStore;
  readonly intervalMs: number;
  readonly snapshotIntervalMs: number;
  /** Infinity if nothing is ever deleted. */
  readonly retentionMs: number;
  /** Lets a member without a key turn encryption off. */
  readonly allowsPlaintext?: boolean | undefined;
  readonly recentLimits?: RecentLimits | undefined;
}
