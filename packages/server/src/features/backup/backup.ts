/**
 * Continuous backup of one member: buffers applied entries, and runs one round of `BackupMachine` per interval, off the
 * request path.
 */

import type { Entry } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import { within } from "../../lib/wait.ts";
import type { Member, Service } from "../../member/index.ts";
import type { Timer } from "../../ports/index.ts";
import type { BackupContext, BackupOptions } from "./backup-context.ts";
import { BackupMachine } from "./backup-machine.ts";
import { type BackupStatus, declareBackupMetrics } from "./backup-status.ts";
import { FailureLog } from "./failure-log.ts";
import { LastWrite } from "./last-write.ts";
import { RecentEntries } from "./recent-entries.ts";
import { readTimelineRecord } from "./timeline-record.ts";

/** The lifecycle state of the backup. `waiting` and `inRound` alternate while the member runs. */
type Phase =
  | { readonly name: "catchingUp" }
  | { readonly name: "waiting"; readonly timer: Timer }
  | { readonly name: "inRound"; readonly round: Promise<void> }
  | { readonly name: "stopping" };

const recentLimits = { bytesMax: 16 * 1024 * 1024, stampsMax: 100_000 };
/** The maximum time that a starting member waits for the first backup round. */
const startMsMax = 1_000;
/** The maximum time that a stopping member waits for the last backup round. */
const stopMsMax = 3_000;

/** Runs a member's continuous backup, which keeps the archive up to date. */
export class Backup implements Service {
  readonly #context: BackupContext;
  readonly #failures: FailureLog;
  readonly #machine: BackupMachine;
  #phase: Phase = { name: "catchingUp" };

  constructor(member: Member, options: BackupOptions, isPromotedFrom: BackupContext["isPromotedFrom"]) {
    const { ports, events } = member;
    const counters = declareBackupMetrics(ports, () => this.status());
    const recent = new RecentEntries(options.recentLimits ?? recentLimits);
    const lastWrite = new LastWrite({ applied: member.store.appliedIndex, term: member.raftStatus().term });
    this.#context = { member, options, recent, lastWrite, counters, isPromotedFrom };
    this.#failures = new FailureLog(this.#context, "backup");
    this.#machine = new BackupMachine(this.#context);
    events.entriesApplied.subscribe((entries) => this.#applied(entries));
  }

  /** Buffers a batch of entries for upload, right after they are applied. */
  #applied(entries: readonly Entry[]): void {
    const { member, recent, lastWrite } = this.#context;
    const { ports, store } = member;
    const index = entries.at(-1)?.index;
    if (index === undefined || index > store.appliedIndex) return;

    const phase = this.#phase;
    const revision = index === store.appliedIndex ? store.currentRevision : 0;
    const timeMs = Math.floor(ports.clock.wallMs());
    recent.add(entries, { index, timeMs, revision, isLate: phase.name === "catchingUp" });
    lastWrite.applied(entries, timeMs);
    if (!member.isReadOnly) this.#machine.lag.applied(index + 1 - entries.length, index);

    // Start an upload early if the buffer is half full. Entries that the buffer drops have to be read from the log,
    // which costs far more.
    const isUploading = this.#machine.upkeep !== undefined && this.#failures.error === undefined;
    if (!recent.isHalfFull || !isUploading || phase.name !== "waiting") return;

    phase.timer.cancel();
    void this.#runRound(new Promise((resolve) => ports.clock.afterTurn(resolve)));
  }

  /**
   * Starts the backup once the member has caught up. Waits briefly for the first round, so that the first snapshot
   * precedes client writes.
   */
  async ready(): Promise<void> {
    if (this.#phase.name !== "catchingUp") return;
    const { member, options } = this.#context;
    member.ports.log.info("starting continuous backup", { url: options.store.url });
    await within(member.ports.clock, startMsMax, this.#runRound());
  }

  /**
   * Uploads the remaining entries unless that takes too long, and closes the destination. Call it after the last entry
   * is applied.
   */
  async close(): Promise<void> {
    const { member, options } = this.#context;
    const phase = this.#phase;
    this.#phase = { name: "stopping" };
    if (phase.name === "waiting") phase.timer.cancel();

    const lastRound = async () => {
      if (phase.name === "inRound") await phase.round;
      await this.#machine.finish().catch((error) => this.#failures.failed(error));
    };

    if (phase.name === "waiting" || phase.name === "inRound") await within(member.ports.clock, stopMsMax, lastRound());
    this.#machine.upkeep?.abort();
    options.store.close();
  }

  /** Returns what this member knows about the archive. */
  status(): BackupStatus {
    const { member, options } = this.#context;
    const { progress, upkeep, lag, problem, advice, keyId } = this.#machine;
    const isSuspended = member.isReadOnly;
    return {
      url: options.store.url,
      timeline: progress?.timeline.path ?? "",
      isUploading: upkeep !== undefined,
      newestRestorable: progress?.restorable,
      oldestRestorable: progress?.checkpoints[0],
      lastSnapshot: progress?.checkpoints.at(-1),
      lagMs: isSuspended ? 0 : lag.ms,
      error: isSuspended ? undefined : (this.#failures.error ?? problem),
      advice: isSuspended ? undefined : advice,
      keyId,
      restore: readTimelineRecord(member.v2).restore,
    };
  }

  /** Runs a round once `ready` resolves, and schedules the next. The returned promise never rejects. */
  #runRound(ready = Promise.resolve()): Promise<void> {
    assert(this.#phase.name === "catchingUp" || this.#phase.name === "waiting", "backup rounds never overlap");

    const { clock } = this.#context.member.ports;
    const dueMs = clock.nowMs() + this.#context.options.intervalMs;

    const succeeded = () => {
      if (this.#failures.error !== undefined) this.#machine.upkeep?.retryNow();
      this.#failures.succeeded();
    };

    const failed = (error: unknown) => {
      if (this.#phase.name === "inRound") this.#failures.failed(error);
    };
    const round = ready
      .then(() => this.#machine.round())
      .then(succeeded, failed)
      .then(() => {
        if (this.#phase.name !== "inRound") return;
        const timer = clock.setTimer(Math.max(0, dueMs - clock.nowMs()), () => void this.#runRound());
        this.#phase = { name: "waiting", timer };
      });
    this.#phase = { name: "inRound", round };
    return round;
  }
}
