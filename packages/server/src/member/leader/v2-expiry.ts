/**
 * Expires v2 nodes. While any node has a TTL, the leader proposes `SYNC` entries with its wall-clock time, and every
 * member expires the same nodes when it applies them. Expiry never depends on the applying member's clock.
 *
 * Bound: one proposal per `intervalMs`, as in etcd, and at most one in flight. A proposal in flight when leadership is
 * lost may be dropped, so a re-elected leader does not wait for it.
 */
import { Request } from "@etcd-ts/proto";
import type { Clock, Timer } from "../../ports/index.ts";
import { nanosOf, type V2Store, v2Methods } from "../../state/v2/index.ts";

const intervalMs = 500;

/** Dependencies of `V2Expiry`: a clock, the v2 store, and a way to propose `SYNC`. */
export interface V2ExpiryParts {
  readonly clock: Clock;
  readonly v2: Pick<V2Store, "hasTtlKeys">;
  propose(request: Request, done: () => void): void;
}

/** Periodically proposes `SYNC` to expire v2 nodes, between calls of `lead` and `follow`. */
export class V2Expiry {
  readonly #parts: V2ExpiryParts;
  #timer: Timer | undefined;
  /** The in-flight `SYNC` proposal, if any. */
  #proposed: Request | undefined;

  constructor(parts: V2ExpiryParts) {
    this.#parts = parts;
  }

  /** Starts proposing `SYNC`. Has no effect if already started. */
  lead(): void {
    this.#timer ??= this.#parts.clock.setTimer(intervalMs, () => this.#round());
  }

  /** Stops proposing, on loss of leadership or at shutdown. */
  follow(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#proposed = undefined;
  }

  #round(): void {
    const { clock, v2, propose } = this.#parts;
    this.#timer = clock.setTimer(intervalMs, () => this.#round());
    if (this.#proposed !== undefined || !v2.hasTtlKeys) return;

    const request = Request.create({ method: v2Methods.sync, time: nanosOf(clock.wallMs()) });
    this.#proposed = request;
    propose(request, () => {
      if (this.#proposed === request) this.#proposed = undefined;
    });
  }
}
