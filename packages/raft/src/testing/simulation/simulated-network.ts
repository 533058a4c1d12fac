// A network that loses, duplicates, delays and reorders messages, and can be cut in two.

import type { Message } from "../../message.ts";
import type { SeededRandom } from "../seeded-random.ts";

/** The maximum number of queued messages. Beyond it, the oldest are dropped. */
const maxQueued = 150;

/** The messages in flight in one simulated group. */
export class SimulatedNetwork {
  readonly #random: SeededRandom;
  readonly #onLost: (message: Message) => void;
  #queue: Message[] = [];
  #side: ReadonlySet<bigint> = new Set();

  constructor(random: SeededRandom, onLost: (message: Message) => void) {
    this.#random = random;
    this.#onLost = onLost;
  }

  get size(): number {
    return this.#queue.length;
  }

  send(message: Message): void {
    if (!this.#connects(message)) {
      this.#onLost(message);
      return;
    }
    this.#queue.push(message);
    if (this.#queue.length > maxQueued) this.#onLost(this.#queue.shift()!);
  }

  /** Partitions some nodes from the others; an empty set heals the partition. */
  cut(side: ReadonlySet<bigint>): void {
    this.#side = side;
    const queue = this.#queue;
    this.#queue = queue.filter((message) => this.#connects(message));
    for (const message of queue) if (!this.#connects(message)) this.#onLost(message);
  }

  /**
   * Dequeues the oldest message. With `faulty`, it sometimes picks a random one, or leaves it queued to be delivered
   * again.
   */
  take({ faulty }: { faulty: boolean }): Message | undefined {
    if (this.#queue.length === 0) return undefined;
    const at = faulty && this.#random.percent(30) ? this.#random.below(this.#queue.length) : 0;
    const message = this.#queue[at];
    if (!faulty || !this.#random.percent(4)) this.#queue.splice(at, 1);
    return message;
  }

  /** Drops one randomly chosen message that is in flight. */
  lose(): void {
    if (this.#queue.length === 0) return;
    for (const message of this.#queue.splice(this.#random.below(this.#queue.length), 1)) this.#onLost(message);
  }

  #connects({ from, to }: Message): boolean {
    return this.#side.has(from) === this.#side.has(to);
  }
}
