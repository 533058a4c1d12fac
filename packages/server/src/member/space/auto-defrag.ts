/**
 * Schedules the defragmentations that `space-policy.ts` asks for (`--auto-defrag`).
 *
 * Only one member defragments at a time, without a coordinator, unless writes are about to be refused.
 * A member first marks itself as defragmenting, then queries its peers, and backs off if any of them is marked too. Of
 * two members that start together, at least one therefore sees the other. No state outlives a process, and the leader
 * may be a Go member. A peer that does not respond postpones the run, for `degradedWaitMs` at most if a majority
 * responds.
 */
import { formatGoDuration } from "../../lib/go-duration.ts";
import type { Clock, Counter, Logger, Metrics } from "../../ports/index.ts";
import type { LocalObstacle, SpaceCause, Urgency } from "./space-policy.ts";
import type { PeerSpace } from "./space-report.ts";

/**
 * Minimum time for which a routine defragmentation must be due before it starts. It ignores pages that are only
 * briefly free.
 */
const settleMs = 5_000;
/** Replaces `settleMs` during a compaction, which a defragmentation would hold up to copy what it is deleting. */
const compactionWaitMs = 600_000;
/**
 * The pause before a routine defragmentation, as a multiple of the last one's duration. Up to `restMsMax`, it limits
 * them to 2 % of the time.
 */
const restFactor = 50;
const restMsMin = 10_000;
const restMsMax = 3_600_000;
const retryAfterFailureMs = 60_000;
const degradedWaitMs = 600_000;

/** Why a worthwhile defragmentation has not started. */
export type DefragObstacle = LocalObstacle | "peer-defragmenting" | "peer-unreachable";

/** A defragmentation that is due. */
export interface DueDefrag {
  readonly urgency: Urgency;
  readonly obstacle: LocalObstacle | undefined;
  readonly cause: SpaceCause;
  readonly neededDiskBytes: number;
}

/** Dependencies of `AutoDefrag`: the store, the disk and the peers. */
export interface AutoDefragParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly log: Logger;
  readonly metrics: Metrics;
  sizes(): { readonly sizeBytes: number; readonly sizeInUseBytes: number };
  isCompacting(): boolean;
  /** Returns whether NOSPACE stops the writes. */
  isAlarmed(): boolean;
  requestPeers(): Promise<readonly PeerSpace[]>;
  /** Returns this member's position in the member list, which staggers retries. */
  rank(): number;
  isStopped(): boolean;
  defragment(): Promise<void>;
}

/** Runs a due defragmentation as soon as its urgency and the peers allow. */
export class AutoDefrag {
  /**
   * Whether this member has marked itself as defragmenting. True from before the peers are queried until the run has
   * ended.
   */
  isClaimed = false;
  /** The reason why the last defragmentation attempt was postponed; undefined if nothing is waiting. */
  obstacle: DefragObstacle | undefined;
  readonly #parts: AutoDefragParts;
  readonly #runs: Readonly<Record<"success" | "failure", Counter>>;
  readonly #reclaimedBytes: Counter;
  #worthwhileSinceMs: number | undefined;
  /** The ends of the pauses after a postponed attempt, a successful run and a failed one. */
  #postponedMs = 0;
  #restedMs = 0;
  #retryMs = 0;
  /** Whether writes went on during the last failed run. */
  #failedBesideWrites = false;

  constructor(parts: AutoDefragParts) {
    const { metrics } = parts;
    this.#parts = parts;
    const name = "etcd_server_auto_defrag";
    const runs = (result: string) =>
      metrics.counter({ name: `${name}_total`, help: "Automatic defragmentations.", labels: { result } });

    this.#runs = { success: runs("success"), failure: runs("failure") };
    this.#reclaimedBytes = metrics.counter({
      name: `${name}_reclaimed_bytes_total`,
      help: "Bytes that automatic defragmentation returned to the file system.",
    });

    metrics.gaugeOf({ name: `${name}_postponed`, help: "1 while a worthwhile defragmentation cannot start." }, () =>
      this.obstacle === undefined ? 0 : 1,
    );
  }

  /** Whether the last run has failed, and the next must wait. It need not once NOSPACE has stopped the writes. */
  get isBackingOff(): boolean {
    const { clock, isAlarmed } = this.#parts;
    return clock.nowMs() < this.#retryMs && !(this.#failedBesideWrites && isAlarmed());
  }

  /**
   * Starts the defragmentation if it is possible, and resolves when it has ended. Call it at least once a second, with
   * undefined if none is due. It never rejects.
   */
  async check(due: DueDefrag | undefined): Promise<void> {
    const { clock, log, isStopped, isAlarmed } = this.#parts;
    if (this.isClaimed || !this.#isReady(due)) return;
    if (due.obstacle !== undefined) return this.#report(due.obstacle, due);

    this.isClaimed = true;
    const wasAlarmed = isAlarmed();
    try {
      const obstacle = due.urgency === "now" ? undefined : await this.#askPeers();
      if (isStopped()) return;
      if (obstacle === undefined) await this.#run(due);
      else this.#postpone(obstacle, due);
    } catch (error) {
      if (isStopped()) return;
      this.#runs.failure.inc();
      this.#retryMs = clock.nowMs() + retryAfterFailureMs;
      this.#failedBesideWrites = !(wasAlarmed && isAlarmed());
      log.warn("automatic defragmentation failed; will retry", { error: String(error) });
    } finally {
      this.isClaimed = false;
    }
  }

  #isReady(due: DueDefrag | undefined): due is DueDefrag {
    const { clock, isCompacting } = this.#parts;
    if (due === undefined) {
      this.#worthwhileSinceMs = undefined;
      this.obstacle = undefined;
      return false;
    }

    const nowMs = clock.nowMs();
    this.#worthwhileSinceMs ??= nowMs;
    const settledMs = this.#worthwhileSinceMs + (isCompacting() ? compactionWaitMs : settleMs);
    const readyMs = {
      now: 0,
      soon: this.#postponedMs,
      routine: Math.max(this.#postponedMs, this.#restedMs, settledMs),
    };
    return nowMs >= readyMs[due.urgency] && !this.isBackingOff;
  }

  async #askPeers(): Promise<DefragObstacle | undefined> {
    const { clock, requestPeers } = this.#parts;
    const reports = (await requestPeers()).map(({ report }) => report);
    if (reports.some((report) => typeof report === "object" && report.isDefragmenting)) return "peer-defragmenting";

    const missing = reports.filter((report) => report === "unreachable").length;
    const hasWaited = clock.nowMs() - this.#worthwhileSinceMs! >= degradedWaitMs;
    const hasMajority = 2 * missing < reports.length + 1;
    return missing === 0 || (hasWaited && hasMajority) ? undefined : "peer-unreachable";
  }

  #postpone(obstacle: DefragObstacle, due: DueDefrag): void {
    const { clock, rank } = this.#parts;
    this.#postponedMs = clock.nowMs() + 1_000 * (rank() + 1) + (obstacle === "peer-unreachable" ? restMsMin : 0);
    this.#report(obstacle, due);
  }

  #report(obstacle: DefragObstacle, { neededDiskBytes }: DueDefrag): void {
    const { log } = this.#parts;
    if (obstacle === this.obstacle) return;

    this.obstacle = obstacle;
    if (obstacle !== "disk") return log.info("postponed automatic defragmentation", { reason: obstacle });

    log.warn("postponed automatic defragmentation: the disk has no room for a copy of the store; free disk space", {
      "needed-bytes": neededDiskBytes,
    });
  }

  async #run({ cause }: DueDefrag): Promise<void> {
    const { clock, log, sizes, defragment } = this.#parts;
    const before = sizes();
    const startedMs = clock.nowMs();
    this.obstacle = undefined;

    log.info("starting automatic defragmentation", {
      cause,
      "current-db-size-bytes": before.sizeBytes,
      "current-db-size-in-use-bytes": before.sizeInUseBytes,
    });

    await defragment();
    const { sizeBytes } = sizes();
    const tookMs = clock.nowMs() - startedMs;
    this.#worthwhileSinceMs = undefined;
    this.#restedMs = clock.nowMs() + Math.min(restMsMax, Math.max(restMsMin, restFactor * tookMs));
    this.#runs.success.inc();
    this.#reclaimedBytes.inc(Math.max(0, before.sizeBytes - sizeBytes));

    log.info("finished automatic defragmentation", {
      "current-db-size-bytes": sizeBytes,
      took: formatGoDuration(tookMs),
    });
  }
}
