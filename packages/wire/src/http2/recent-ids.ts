/**
 * The IDs of streams that we recently reset. The peer may have sent frames on them before it saw the reset, so such
 * frames are ignored instead of treated as errors.
 */
const capacity = 1024;

/** A bounded set that evicts its oldest entries. */
export class RecentIds {
  readonly #ids = new Set<number>();

  /** Adds a stream ID, and evicts the oldest if the set is full. */
  add(id: number): void {
    this.#ids.add(id);
    if (this.#ids.size <= capacity) return;
    for (const oldest of this.#ids) {
      this.#ids.delete(oldest);
      return;
    }
  }

  /** Returns whether the stream ID is still in the set. */
  has(id: number): boolean {
    return this.#ids.has(id);
  }
}
