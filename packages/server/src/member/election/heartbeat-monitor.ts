/**
 * Notices heartbeats that leave late: a leader that takes longer than two heartbeat intervals between two to the same member is
 * overloaded, as a rule by its disk. Counted and logged as in etcd.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import { formatId } from "../../membership/index.ts";
import type { Clock, Counter, Logger } from "../../ports/index.ts";

/** The clock that heartbeats are timed by, and where late ones are counted and logged. */
export interface HeartbeatMonitorParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly log: Logger;
  readonly heartbeatMs: number;
  readonly failures: Counter;
}

/** Counts and logs heartbeats that leave late. */
export class HeartbeatMonitor {
  readonly #parts: HeartbeatMonitorParts;
  readonly #sentMs = new Map<bigint, number>();

  constructor(parts: HeartbeatMonitorParts) {
    this.#parts = parts;
  }

  /** Checks the time if the message is a heartbeat; to be called for each that leaves. */
  sending({ type, to }: Message): void {
    if (type !== MessageType.heartbeat) return;
    const { clock, log, heartbeatMs, failures } = this.#parts;
    const nowMs = clock.nowMs();
    const exceededMs = nowMs - (this.#sentMs.get(to) ?? nowMs) - 2 * heartbeatMs;
    this.#sentMs.set(to, nowMs);
    if (exceededMs <= 0) return;
    failures.inc();
    log.warn("leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk", {
      to: formatId(to),
      "heartbeat-interval": `${heartbeatMs}ms`,
      "expected-duration": `${2 * heartbeatMs}ms`,
      "exceeded-duration": `${exceededMs.toFixed(3)}ms`,
    });
  }

  /** Forgets earlier heartbeats; to be called when leadership begins or ends. */
  reset(): void {
    this.#sentMs.clear();
  }
}
