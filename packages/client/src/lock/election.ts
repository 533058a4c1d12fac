/** Leader election: candidates campaign, one at a time is the leader, and any client can observe it. */
import { checkBoolean, optionsCheck } from "../arguments/index.ts";
import { type Condition, type Entry, Inspectable, op, ownGetters } from "../kv/index.ts";
import { type CallOptions, callUsage, checkCallOptions, errorOf, needsReload, retryUnavailable } from "../rpc/index.ts";
import { describeForeign, isForeign, refusePermanent } from "./foreign-keys.ts";
import { checkName, guardOf, type QueueParts, type Turn, type TurnOptions, takeTurn } from "./queue.ts";

const checkCampaignOptions = optionsCheck(
  {},
  {
    excludesEtcd3: 'it is for locks; the election NAME of etcd3 is client.election("election/NAME")',
    maxHolders: "it is for locks",
  },
);
const checkObserveOptions = optionsCheck({ wantsVacancies: checkBoolean });

/** Options for observing the leader of an election. */
export interface ObserveOptions {
  /** A signal that ends the iteration over `observe` when it aborts. */
  readonly signal?: AbortSignal;
  /** Whether to also yield undefined when there is no leader: at the start, or after the last candidate has gone. */
  readonly wantsVacancies?: boolean;
}

/** A named leader election. The leader publishes a value, such as its address. */
export class Election {
  readonly name: string;
  readonly #parts: QueueParts;

  /** @internal */
  constructor(name: string, parts: QueueParts) {
    this.name = checkName(name);
    this.#parts = parts;
  }

  /** Campaigns with `value` and resolves once elected. Candidates are elected in the order in which they campaigned. */
  async campaign(value: string, options: TurnOptions = {}): Promise<Leadership> {
    checkCampaignOptions(options);
    const turn = await takeTurn(this.#parts, { name: this.name, value, waits: true, options });
    return new Leadership(turn!, this.#parts);
  }

  /** Resolves to the leader's entry, which holds its published value, or to undefined if there is no leader. */
  async leader(options: CallOptions = {}): Promise<Entry | undefined> {
    this.#parts.caller.warnings.checkUnused(options, callUsage("leader"));

    return (await this.#first(checkCallOptions(options))).leader;
  }

  /**
   * Yields the current leader's entry, then again when the leader or its value changes. Rapid changes may be skipped,
   * but the latest is always yielded. Ends without an error when the signal aborts or the client is closed.
   */
  observe(options?: {
    readonly signal?: AbortSignal;
    readonly wantsVacancies?: false;
  }): AsyncGenerator<Entry, void, undefined>;
  /** With `wantsVacancies`, also yields undefined once for each period without a leader. */
  observe(options: ObserveOptions): AsyncGenerator<Entry | undefined, void, undefined>;
  async *observe(options: ObserveOptions = {}): AsyncGenerator<Entry | undefined, void, undefined> {
    const { signal } = checkCallOptions(options);
    const { wantsVacancies = false } = checkObserveOptions(options);
    this.#parts.caller.warnings.checkUnused(options, { call: "observe", uses: ["signal", "wantsVacancies"] });

    let wasVacant = false;
    for await (const leader of this.#leaders(signal)) {
      if (leader !== undefined || (wantsVacancies && !wasVacant)) yield leader;
      wasVacant = leader === undefined;
    }
  }

  /**
   * Yields the leader's entry, or undefined if there is no leader, whenever the leader or its value may have changed.
   */
  async *#leaders(signal: AbortSignal | undefined): AsyncGenerator<Entry | undefined, void, undefined> {
    const run = () => this.#first({ signal });
    const isAborted = (): boolean => signal?.aborted === true || this.#parts.caller.isClosed;
    for (let isFirstRead = true; !isAborted(); isFirstRead = false) {
      // After the first read, retry through an outage, as a watch does.
      const reading = isFirstRead ? run() : retryUnavailable(this.#parts.caller, { run, signal });
      const first = await reading.catch((error: unknown) => {
        if (!isAborted()) throw error;
      });
      if (first === undefined) return;

      const { leader, revision } = first;
      const target = leader === undefined ? this.#range : new Uint8Array(leader.keyBytes);
      yield leader;
      if (isAborted()) return;

      const watcher = this.#parts.watch(target, {
        startRevision: revision + 1,
        ...(signal === undefined ? {} : { signal }),
      });

      try {
        for await (const event of watcher) {
          // A candidate appeared or the leader's key was deleted: read the first key of the queue again.
          if (leader === undefined || event.type === "delete") break;
          yield event.entry;
        }
      } catch (error) {
        if (!needsReload(error)) throw error;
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
    const [leader] = page.entries;

    refusePermanent(this.name, leader);
    if (leader !== undefined && isForeign(this.name, leader)) {
      this.#parts.caller.warnings.warn(describeForeign(this.name, leader));
    }
    return { leader, revision: page.revision };
  }
}

/** The leadership of an election, held until it is resigned or its lease is lost. */
export class Leadership extends Inspectable {
  readonly #turn: Turn;
  readonly #parts: QueueParts;

  /** @internal */
  constructor(turn: Turn, parts: QueueParts) {
    super();
    exposeGetters(this);
    this.#turn = turn;
    this.#parts = parts;
  }

  /** The leader's key, which holds the published value. */
  get key(): string {
    return this.#turn.key;
  }

  /** Fencing token: the key's create revision, which increases with each new leader. */
  get revision(): number {
    return this.#turn.revision;
  }

  /** A transaction condition that is true only while this candidate is the leader. It is valid in every namespace. */
  get guard(): Condition {
    return guardOf(this.#turn);
  }

  /** Aborts when leadership is resigned or lost, its lease may have expired, or the client is closed. */
  get signal(): AbortSignal {
    return this.#turn.lease.signal;
  }

  /** Publishes a new value without a new election. Rejects with `electionNotLeader` if leadership was lost. */
  async proclaim(value: string, options: CallOptions = {}): Promise<void> {
    const { key, lease } = this.#turn;
    const { succeeded } = await this.#parts.values
      .if(this.guard)
      .do(op.put(key, value, { lease }))
      .commit(options);
    if (!succeeded) throw errorOf("electionNotLeader");
  }

  /**
   * Resigns, so that the next candidate becomes the leader. Call it when the work has ended, even if the client is
   * closed.
   */
  resign(): Promise<void> {
    return this.#turn.lease.end();
  }

  /** Returns the key and the fencing token, for `JSON.stringify` and `console.log`. */
  toJSON(): { key: string; revision: number } {
    return { key: this.key, revision: this.revision };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#turn.lease[Symbol.asyncDispose]();
  }
}

const exposeGetters = ownGetters(Leadership.prototype, ["key", "revision", "guard"]);
