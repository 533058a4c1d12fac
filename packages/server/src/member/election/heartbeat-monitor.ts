/**
 * Detects late heartbeats. A gap of more than two heartbeat intervals between heartbeats to the same member means that
 * the leader is overloaded, usually by a slow disk. Late heartbeats are counted and logged as in etcd.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { Clock, Counter, Logger } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";

/** The clock that times heartbeats, and the counter and logger for late ones. */
export interface HeartbeatMonitorParts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly heartbeatMs: number;
  readonly failures: Counter;
}

/** Counts and logs heartbeats that are sent late. */
export class HeartbeatMonitor {
  readonly #parts: HeartbeatMonitorParts;
  readonly #sentMs = new Map<bigint, number>();

  constructor(parts: HeartbeatMonitorParts) {
    this.#parts = parts;
  }

  /** Checks whether a heartbeat is late, and ignores other message types. Call it for each outgoing message. */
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

  /** Clears the recorded send times. Call it when this member becomes the leader. */
  reset(): void {
    this.#sentMs.clear();
  }
}
