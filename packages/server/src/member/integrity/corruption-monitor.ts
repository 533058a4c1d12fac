/**
 * Runs the periodic corruption checks on the leader: a full hash comparison every `--corrupt-check-time` and, if enabled, a
 * comparison of compaction hashes every `--compact-hash-check-time`. A mismatch raises the CORRUPT alarm, which blocks writes
 * until an operator disarms it.
 */
import { AlarmAction, AlarmRequest, AlarmType } from "@etcd-ts/proto";
import type { Alarms } from "../../alarm/index.ts";
import { ended } from "../../lib/ended.ts";
import { formatGoDuration } from "../../lib/go-duration.ts";
import { formatId } from "../../membership/index.ts";
import type { MvccStore } from "../../mvcc/index.ts";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import type { Propose } from "../requests/proposer.ts";
import type { ReadDone } from "../requests/read-queue.ts";
import { CompactHashCheck } from "./compact-hash-check.ts";
import type { PeerHashes } from "./peer-hashes.ts";
import { checkPeriodically } from "./periodic-check.ts";

/** The subset of `Member` that the corruption checks use. */
export interface CheckedMember {
  readonly memberId: bigint;
  readonly isLeader: boolean;
  readonly store: Pick<MvccStore, "hashKv" | "compactionHashes">;
  readonly alarms: Pick<Alarms, "get">;
  readonly propose: Propose;
  linearizableRead(done: ReadDone): void;
}

/** Dependencies of `CorruptionMonitor`, and its check intervals. */
export interface CorruptionMonitorParts {
  readonly member: CheckedMember;
  readonly peers: PeerHashes;
  readonly clock: Clock;
  readonly log: Logger;
  readonly timeoutMs: number;
  /** Interval between full hash comparisons. Absent or 0 disables them. */
  readonly corruptCheckMs?: number | undefined;
  /** Interval between comparisons of compaction hashes. Absent or 0 disables them. */
  readonly compactHashCheckMs?: number | undefined;
}

/** Runs the periodic corruption checks while this member is the leader. */
export class CorruptionMonitor {
  readonly #parts: CorruptionMonitorParts;
  /** The pending timer of each check, keyed by the check function. */
  readonly #timers = new Map<() => Promise<void>, Timer>();

  constructor(parts: CorruptionMonitorParts) {
    this.#parts = parts;
  }

  /** Starts the timers of the enabled checks. Call it once. */
  start(): void {
    const { member, log, corruptCheckMs = 0, compactHashCheckMs = 0 } = this.#parts;
    const { memberId, store } = member;
    const shared = { ...this.#parts, memberId, store, raise: (id: bigint) => this.#raise(id) };
    if (corruptCheckMs > 0) {
      const interval = formatGoDuration(corruptCheckMs);
      log.info("enabled corruption checking", { "local-member-id": formatId(memberId), interval });
      this.#every(corruptCheckMs, () => checkPeriodically({ ...shared, confirmRead: () => this.#confirmRead() }));
    }
    if (compactHashCheckMs > 0) {
      const check = new CompactHashCheck(shared);
      this.#every(compactHashCheckMs, () => check.run());
    }
  }

  /** Cancels the timers. A check in progress is not interrupted. */
  stop(): void {
    for (const timer of this.#timers.values()) timer.cancel();
  }

  /** Runs `check` at a fixed interval while this member is the leader, skipping a run if the previous one has not finished. */
  #every(pauseMs: number, check: () => Promise<void>): void {
    const { clock, member, log } = this.#parts;
    let isChecking = false;
    const wait = () => {
      const timer = clock.setTimer(pauseMs, () => {
        wait();
        if (isChecking || !member.isLeader) return;
        isChecking = true;
        check()
          .catch((error: Error) => log.warn("failed to check hash KV", { error: error.message }))
          .finally(() => {
            isChecking = false;
          });
      });
      this.#timers.set(check, timer);
    };
    wait();
  }

  #confirmRead(): Promise<void> {
    return ended((done) => this.#parts.member.linearizableRead(done));
  }

  /** Proposes the CORRUPT alarm unless it is already active. It stays active until an operator disarms it. */
  #raise(memberId: bigint): void {
    const { member } = this.#parts;
    const alarm = AlarmType.CORRUPT;
    if (member.alarms.get(alarm).some((one) => one.memberId === memberId)) return;
    const request = AlarmRequest.create({ action: AlarmAction.ACTIVATE, memberId, alarm });
    member.propose("alarm", AlarmRequest.encode(request), () => {});
  }
}
