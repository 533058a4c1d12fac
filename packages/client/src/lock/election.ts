/**
 * Elections: many campaign, one leads, everybody can see who.
 */
import { type Condition, type Entry, op } from "../kv/index.ts";
import { type CallOptions, checkCallOptions, EtcdError } from "../rpc/index.ts";
import { errorOf } from "./patience.ts";
import { checkName, guardOf, type QueueParts, type Turn, type TurnOptions, takeTurn } from "./queue.ts";
import { retryUnavailable } from "./retry-unavailable.ts";

/** An election by its name. Whoever leads says something about itself, such as its address. */
export class Election {
  readonly name: string;
  readonly #parts: QueueParts;

  constructor(name: string, parts: QueueParts) {
    this.name = checkName(name);
    this.#parts = parts;
  }

  /** Resolves when we lead, after all who came before. */
  async campaign(value: string, options: TurnOptions = {}): Promise<Leadership> {
    const turn = await takeTurn(this.#parts, { name: this.name, value, waits: true, options });
    return new Leadership(turn!, this.#parts);
  }

  /** Resolves to the leader's entry, whose value is what it said; undefined when nobody leads. */
  async leader(options: CallOptions = {}): Promise<Entry | undefined> {
    return (await this.#first(checkCallOptions(options))).leader;
  }

  /** Tells who leads, now and after each change, also when a leader says something new. Fast changes may be left out, the last never. */
  async *observe(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<Entry, void, undefined> {
    const { signal } = checkCallOptions(options);
    const run = () => this.#first({ signal });
    const isAborted = (): boolean => signal?.aborted === true;
    for (let isFirstRead = true; !isAborted(); isFirstRead = false) {
      // An observer that has started waits through an outage, as a watch does.
      const reading = isFirstRead ? run() : retryUnavailable(this.#parts.caller, { run, signal });
      const first = await reading.catch((error: unknown) => {
        if (!isAborted()) throw error;
      });
      if (first === undefined) return;
      const { leader, revision } = first;
      const target = leader === undefined ? this.#range : new Uint8Array(leader.keyBytes);
      if (leader !== undefined) yield leader;
      const watcher = this.#parts.watch(target, {
        startRevision: revision + 1,
        ...(signal === undefined ? {} : { signal }),
      });
      try {
        for await (const event of watcher) {
          // Without a leader, or behind one, the first in the queue is asked for again.
          if (leader === undefined || event.type === "delete") break;
          yield event.entry;
        }
      } catch (error) {
        if (!(error instanceof EtcdError && error.code === "compacted")) throw error;
      } finally {
        watcher.cancel();
      }
    }
  }

  get #range(): { prefix: string } {
    return { prefix: `${this.name}/` };
  }

  async #first(options: CallOptions): Promise<{ leader: Entry | undefined; revision: number }> {
    const page = await this.#parts.values.getAll(this.#range, { sortBy: "createRevision", limit: 1, ...options });
    return { leader: page.entries[0], revision: page.revision };
  }
}

/** The lead in an election, until it is given up or its lease is lost. */
export class Leadership {
  readonly #turn: Turn;
  readonly #parts: QueueParts;

  constructor(turn: Turn, parts: QueueParts) {
    this.#turn = turn;
    this.#parts = parts;
  }

  /** The key that holds what the leader says. */
  get key(): string {
    return this.#turn.key;
  }

  /** A number that grows with every leader, to fence off those before. */
  get revision(): number {
    return this.#turn.revision;
  }

  /** Holds in a transaction as long as we lead. */
  get guard(): Condition {
    return guardOf(this.#turn);
  }

  /** Aborts when we lead no longer, or may lead no longer. */
  get signal(): AbortSignal {
    return this.#turn.lease.signal;
  }

  /** Says something new as the leader; rejects with `electionNotLeader` when we are not. */
  async proclaim(value: string, options: CallOptions = {}): Promise<void> {
    const { key, lease } = this.#turn;
    const { succeeded } = await this.#parts.values
      .if(this.guard)
      .do(op.put(key, value, { lease }))
      .commit(options);
    if (!succeeded) throw errorOf("electionNotLeader");
  }

  /** Gives up the lead to the next in the queue. */
  resign(): Promise<void> {
    return this.#turn.lease.isHeld ? this.#turn.lease.revoke() : Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resign();
  }
}
