/**
 * Runs the periodic corruption checks on the leader: a full hash comparison every `--corrupt-check-time` and, if
 * enabled, a comparison of compaction hashes every `--compact-hash-check-time`. A mismatch raises the CORRUPT alarm,
 * which blocks writes until an operator disarms it.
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
  readonly #core: MemberCore;
  readonly #peers: PeerHashes;
  /** The pending timer of each check, keyed by the check function. */
  readonly #timers = new Map<() => Promise<void>, Timer>();

  constructor(core: MemberCore, peers: PeerHashes) {
    this.#core = core;
    this.#peers = peers;
  }

  /** Starts the timers of the enabled checks. Call it once. */
  start(): void {
    const { memberId, options, ports } = this.#core.local;
    const { store } = this.#core.state;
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

  /**
   * Runs `check` at a fixed interval while this member is the leader, skipping a run if the previous one has not
   * finished.
   */
  #every(pauseMs: number, check: () => Promise<void>): void {
    const core = this.#core;
    const { clock, log } = core.local.ports;
    let isChecking = false;
    const wait = () => {
      const timer = clock.setTimer(pauseMs, () => {
        wait();
        if (isChecking || !core.leader.isSelf) return;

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
    return ended((done) => this.#core.requests.linearizableRead(done));
  }

  /**
   * Proposes the CORRUPT alarm unless it is already active for that member. It stays active until an operator disarms
   * it.
   */
  #raise(memberId: bigint): void {
    const core = this.#core;
    const alarm = AlarmType.CORRUPT;
    if (core.state.alarms.get(alarm).some((one) => one.memberId === memberId)) return;
    const request = AlarmRequest.create({ action: AlarmAction.ACTIVATE, memberId, alarm });
    core.requests.propose("alarm", AlarmRequest.encode(request), () => {});
  }
}
