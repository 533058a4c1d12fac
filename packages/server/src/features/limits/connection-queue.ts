/** A queue that is fair between connections, and the record of how much time each connection has used lately. */
import type { Clock } from "../../ports/index.ts";

/** Time constant of the exponential decay of a connection's recorded execution time. */
const decayMs = 10_000;
/** The decayed execution time below which a connection counts as light. */
const lightMs = 20;
const forgottenMs = 0.1;
const sweepSizeMin = 1024;

/**
 * Tracks the recent execution time of each connection. Whenever the number of entries has doubled, those that have
 * decayed to almost zero are dropped.
 */
export class RecentUse {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #uses = new Map<string, { usedMs: number; atMs: number }>();
  #sweepSize = sweepSizeMin;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** Returns whether the connection's recent execution time, after decay, is below `lightMs`. */
  isLight(connection: string): boolean {
    return this.#usedMs(connection) < lightMs;
  }

  /** Charges time to a connection. */
  add(connection: string, ms: number): void {
    this.#uses.set(connection, { usedMs: this.#usedMs(connection) + ms, atMs: this.#clock.nowMs() });
    if (this.#uses.size < this.#sweepSize) return;
    for (const known of this.#uses.keys()) if (this.#usedMs(known) < forgottenMs) this.#uses.delete(known);
    this.#sweepSize = Math.max(sweepSizeMin, 2 * this.#uses.size);
  }

  #usedMs(connection: string): number {
    const use = this.#uses.get(connection);
    return use === undefined ? 0 : use.usedMs * Math.exp((use.atMs - this.#clock.nowMs()) / decayMs);
  }
}

/**
 * Returns items in FIFO order within a connection, and round robin between connections. Light and heavy connections
 * form two rounds that alternate, so neither can starve the other however many connections it has. An item may be
 * queued only once.
 */
export class ConnectionQueue<Item> {
  readonly #isLight: (connection: string) => boolean;
  readonly #items = new Map<string, Set<Item>>();
  readonly #light = new Set<string>();
  readonly #heavy = new Set<string>();
  #wasLight = false;
  #size = 0;

  constructor(isLight: (connection: string) => boolean) {
    this.#isLight = isLight;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the number of items that a connection has queued. */
  sizeOf(connection: string): number {
    return this.#items.get(connection)?.size ?? 0;
  }

  /** Queues an item behind the others of its connection. */
  add(connection: string, item: Item): void {
    const items = this.#items.get(connection);
    this.#size++;
    if (items !== undefined) return void items.add(item);
    this.#items.set(connection, new Set([item]));
    this.#enter(connection);
  }

  /** Removes an item, and returns whether it was queued. */
  delete(connection: string, item: Item): boolean {
    const items = this.#items.get(connection);
    if (items?.delete(item) !== true) return false;
    this.#size--;
    if (items.size > 0) return true;
    this.#items.delete(connection);
    this.#light.delete(connection);
    this.#heavy.delete(connection);
    return true;
  }

  /** Removes and returns the next item; undefined if the queue is empty. */
  take(): { readonly connection: string; readonly item: Item } | undefined {
    this.#wasLight = this.#light.size > 0 && (!this.#wasLight || this.#heavy.size === 0);
    const round = this.#wasLight ? this.#light : this.#heavy;
    const [connection] = round;
    if (connection === undefined) return undefined;
    const item = this.#items.get(connection)!.values().next().value as Item;
    round.delete(connection);
    this.delete(connection, item);
    if (this.#items.has(connection)) this.#enter(connection);
    return { connection, item };
  }

  #enter(connection: string): void {
    (this.#isLight(connection) ? this.#light : this.#heavy).add(connection);
  }
}
