/**
 * Runs the periodic corruption checks on the leader: a full hash comparison every `--corrupt-check-time` and, if enabled, a
 * comparison of compaction hashes every `--compact-hash-check-time`. A mismatch raises the CORRUPT alarm, which blocks writes
 * until an operator disarms it.
 */

import { AlarmAction, AlarmRequest, AlarmType } from "@etcd-ts/proto";
import { ended } from "../../lib/ended.ts";
import { formatGoDuration } from "../../lib/go-duration.ts";
import type { Timer } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { MemberCore } from "../member-core.ts";
import { requestTimeoutMs } from "../member-options.ts";
import { CompactHashCheck } from "./compact-hash-check.ts";
import type { PeerHashes } from "./peer-hashes.ts";
import { checkPeriodically } from "./periodic-check.ts";

/** Runs the periodic corruption checks while this member is the leader. */
export class CorruptionMonitor {
  readonly #member: MemberCore;
  readonly #peers: PeerHashes;
  /** The pending timer of each check, keyed by the check function. */
  readonly #timers = new Map<() => Promise<void>, Timer>();

  constructor(member: MemberCore, peers: PeerHashes) {
    this.#member = member;
    this.#peers = peers;
  }

  /** Starts the timers of the enabled checks. Call it once. */
  start(): void {
    const { memberId, store, options, ports } = this.#member;
    const { corruptCheckMs = 0, compactHashCheckMs = 0 } = options;
    const { clock, log } = ports;
    const raise = (id: bigint) => this.#raise(id);
    const shared = { clock, log, memberId, store, peers: this.#peers, timeoutMs: requestTimeoutMs(options), raise };
    if (corruptCheckMs > 0) {
      const interval = formatGoDuration(corruptCheckMs);
      log.info("enabled corruption checking", { "local-member-id": formatId(memberId), interval });
      this.#every(corruptCheckMs, () => checkPeriodically(shared, () => this.#confirmRead()));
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
    const member = this.#member;
    const { clock, log } = member.ports;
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
    return ended((done) => this.#member.linearizableRead(done));
  }

  /** Proposes the CORRUPT alarm unless it is already active. It stays active until an operator disarms it. */
  #raise(memberId: bigint): void {
    const member = this.#member;
    const alarm = AlarmType.CORRUPT;
    if (member.alarms.get(alarm).some((one) => one.memberId === memberId)) return;
    const request = AlarmRequest.create({ action: AlarmAction.ACTIVATE, memberId, alarm });
    member.propose("alarm", AlarmRequest.encode(request), () => {});
  }
}
