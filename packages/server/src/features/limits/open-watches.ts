/** Counts the watches that clients have open at this member. Its size is bounded by the open connections. */
import type { Client } from "../../member/index.ts";

/** The open watches of one stream or long poll. */
export interface WatchHolder {
  readonly client: Client;
  readonly count: number;
}

/** A callback that receives the change in a client's number of open watches. */
export type WatchListener = (client: Client, change: number) => void;

/** Tracks the number of open watches of each stream or long poll. */
export class OpenWatches {
  readonly #holders = new Map<object, WatchHolder>();
  readonly #onChange: WatchListener;

  constructor(onChange: WatchListener) {
    this.#onChange = onChange;
  }

  /**
   * Records how many watches `owner` has open now, all of which count toward `holder.client`. Pass a count of 0 when
   * `owner` closes.
   */
  set(owner: object, holder: WatchHolder): void {
    const before = this.#holders.get(owner);
    if (holder.count === 0) this.#holders.delete(owner);
    else this.#holders.set(owner, holder);
    if (before !== undefined) this.#onChange(before.client, -before.count);
    if (holder.count > 0) this.#onChange(holder.client, holder.count);
  }

  all(): Iterable<WatchHolder> {
    return this.#holders.values();
  }
}
