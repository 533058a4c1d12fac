/**
 * The events that watchers may still be waiting for, oldest first. Bounded in number and bytes: what falls out is dropped,
 * and a watcher that was waiting for it reads the history instead. So slow watchers together never hold more memory than this.
 */
import type { SharedEvent } from "./shared-event.ts";

const eventsMax = 65_536;
const bytesMax = 16 * 1024 * 1024;

/** Shared events in a bounded queue. */
export class RecentEvents {
  #events: SharedEvent[] = [];
  #sizes: number[] = [];
  #head = 0;
  #bytes = 0;

  /** Adds the newest event, and evicts the oldest ones that there is no room for then. */
  add(event: SharedEvent): void {
    const size = event.sizeBytes;
    this.#events.push(event);
    this.#sizes.push(size);
    this.#bytes += size;
    while (this.#bytes > bytesMax || this.#events.length - this.#head > eventsMax) {
      this.#events[this.#head]!.evict();
      this.#bytes -= this.#sizes[this.#head]!;
      this.#head++;
    }
    if (this.#head < eventsMax) return;
    this.#events = this.#events.slice(this.#head);
    this.#sizes = this.#sizes.slice(this.#head);
    this.#head = 0;
  }

  /** Drops all events, when no watcher is waiting for them. */
  clear(): void {
    if (this.#events.length === 0) return;
    this.#events = [];
    this.#sizes = [];
    this.#head = 0;
    this.#bytes = 0;
  }
}
