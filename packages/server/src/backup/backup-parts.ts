/** The dependencies of a member's continuous backup. */

import type { Request } from "@etcd-ts/proto";
import type { LocalPorts, MemberState } from "../member/index.ts";
import type { WantedEntries } from "../wal/index.ts";
import type { TimelineParent } from "./archive/index.ts";
import type { BackupOptions } from "./backup-options.ts";
import type { BackupCounters } from "./backup-status.ts";
import type { CheckpointParts } from "./checkpoint-upload.ts";
import type { RecentEntries } from "./recent-entries.ts";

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

/** The ports, settings and parts of the member that continuous backup uses. */
export interface BackupParts {
  readonly ports: LocalPorts;
  readonly options: BackupOptions;
  readonly state: MemberState;
  readonly replicated: BackupLog;
  readonly checkpoints: CheckpointParts;
  readonly clusterId: bigint;
  /** Whether the member was started with `--force-new-cluster`, so that its history may differ from the archived one. */
  readonly isForced: boolean;
  /** Returns true while there is nothing to back up, as on a read-only replica. */
  isSuspended(): boolean;
  /** Returns whether the cluster is a replica that was promoted at this point. */
  isPromotedFrom(parent: TimelineParent): boolean;
}

/** `BackupParts`, and what the backup of a member shares between its components. */
export interface BackupContext extends BackupParts {
  readonly recent: RecentEntries;
  readonly counters: BackupCounters;
}
