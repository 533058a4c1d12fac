/**
 * Detects that this member has uncommitted log entries and the commit index does not advance, for example because the
 * disks of a majority hang. Heartbeats and linearizable reads need no disk, so they still succeed.
 *
 * Like `ApplyMonitor`, which watches committed entries, this monitor counts ticks, so a pause of the process does not
 * count as a stall.
 */
import type { MemberCore } from "../member-core.ts";
import { electionTicks } from "../member-options.ts";
import type { ClusterOperations } from "../replication.ts";

const stallElections = 3;

/** Reports a member whose entries have waited for a commit for three election timeouts. */
export class CommitMonitor {
  readonly #core: MemberCore;
  readonly #cluster: ClusterOperations;
  readonly #ticksMax: number;
  #appliedIndex = 0;
  #stalledTicks = 0;

  constructor(core: MemberCore, cluster: ClusterOperations) {
    this.#core = core;
    this.#cluster = cluster;
    this.#ticksMax = stallElections * electionTicks(core.local.options);
  }

  /**
   * A message that explains why no entry commits; undefined unless the member is stalled. The next applied entry ends a
   * stall at once.
   */
  get stall(): string | undefined {
    if (this.#stalledTicks < this.#ticksMax || this.#core.requests.appliedIndex !== this.#appliedIndex)
      return undefined;

    return this.#cluster.isWritingLog?.() === true
      ? "writes do not commit: a WAL write of this member hangs; check its disk"
      : "writes do not commit: no quorum stores them; check the disks of the other members";
  }

  tick(): void {
    const { appliedIndex } = this.#core.requests;
    const { replicatedLog } = this.#core.log;
    const { id: leaderId } = this.#core.leader;
    const { ports } = this.#core.local;
    const hasEntries = replicatedLog.hasUnapplied === true || this.#cluster.isWritingLog?.() === true;
    const isWaiting = hasEntries && replicatedLog.applyLag <= 0;

    if (!isWaiting || appliedIndex !== this.#appliedIndex) {
      this.#appliedIndex = appliedIndex;
      this.#stalledTicks = 0;
      return;
    }

    // Do not count ticks without a leader: the health checks report that condition separately.
    if (leaderId === 0n) return;
    if (++this.#stalledTicks === this.#ticksMax) ports.log.warn("commits have stalled", { reason: this.stall ?? "" });
  }
}
