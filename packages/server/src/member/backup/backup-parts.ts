/** The settings and dependencies of a member's continuous backup. */

import type { Request } from "@etcd-ts/proto";
import type { ObjectStore } from "../../ports/index.ts";
import type { WantedEntries } from "../../wal/index.ts";
import type { RecentLimits } from "./recent-entries.ts";

/** The destination and the schedule of continuous backup. The member closes `store` when it stops. */
export interface BackupOptions {
  readonly store: ObjectStore;
  readonly intervalMs: number;
  readonly snapshotIntervalMs: number;
  readonly retentionMs: number;
  readonly recentLimits?: RecentLimits | undefined;
}

/** The operations that backup needs from the replicated log (Raft or journal). */
export interface BackupLog {
  readonly leader: { readonly id: bigint; readonly isSelf: boolean };
  /** Resolves once every entry that was committed before the call is applied. */
  catchUp(): Promise<void>;
  /** Resolves once the request is applied. */
  propose(request: Request): Promise<void>;
  /** Passes consecutive entries from `firstIndex` on to `consume`, as far as the log still has them. */
  readEarlier(wanted: WantedEntries): Promise<void>;
}
