/**
 * The key-value, watch, lease, lock and election API, scoped to a key prefix. `EtcdClient` extends it, and `namespace`
 * returns one.
 */
import { checkCount, checkFunction, copyBytes, optionsCheck } from "./arguments/index.ts";
import { type Folder, type HistoryOptions, type ListOptions, listItems, readHistory } from "./browse/index.ts";
import {
  type Counters,
  type IncrementOptions,
  increment,
  type RateLimitOptions,
  type RateLimitResult,
  rateLimit,
} from "./counter/index.ts";
import { checkSchema, JsonValues, type StandardSchema } from "./json/index.ts";
import { type Bytes, type Entry, type KeySpace, type KeyTarget, KeyValues } from "./kv/index.ts";
import type { Lease, LeaseKeeper, LeaseOptions } from "./lease/index.ts";
import {
  type ClaimOptions,
  claimTick,
  Election,
  Lock,
  type LockOptions,
  type QueueParts,
  type TickClaim,
  type Turn,
  takeTurn,
} from "./lock/index.ts";
import { Mirror, type MirrorOptions, Registration, type RegistrationOptions } from "./recipes/index.ts";
import { type Caller, callUsage, checkCallOptions } from "./rpc/index.ts";
import { WatchEvent, Watcher, type WatchHub, type WatchOptions } from "./watch/index.ts";

const checkHistoryOptions = optionsCheck({ limit: checkCount });

/** The components that a client shares with its namespaces. */
export interface SharedParts {
  readonly caller: Caller;
  readonly hub: WatchHub;
  readonly leases: LeaseKeeper;
  readonly counters: Counters;
}

/**
 * Reads, writes, watches and locks the keys under a prefix. The prefix is added to requests and removed from responses.
 */
export class KeyClient extends KeyValues {
  readonly #parts: SharedParts;
  readonly #keys: KeySpace;

  /** @internal */
  constructor(parts: SharedParts, keys: KeySpace) {
    super(parts.caller, keys);
    this.#parts = parts;
    this.#keys = keys;
  }

  /**
   * Returns a client scoped to the keys under `prefix`; its keys are relative to the prefix. It shares this client's
   * connections.
   */
  namespace(prefix: Bytes): KeyClient {
    return new KeyClient(this.#parts, this.#keys.below(prefix));
  }

  /**
   * Iterates over the keys and folders directly below a prefix, in key order and at one revision. `"prefix" in item`
   * tells a folder from a key.
   */
  list(prefix: Bytes = "", options: ListOptions = {}): AsyncGenerator<Entry | Folder, void, undefined> {
    return listItems(this.#queue, { prefix }, options);
  }

  /**
   * Iterates over the keys that match a pattern, in key order and at one revision. `*` stands for any text within one
   * segment, and every other character for itself.
   */
  match(pattern: Bytes, options: ListOptions = {}): AsyncGenerator<Entry, void, undefined> {
    return listItems(this.#queue, { pattern }, options) as AsyncGenerator<Entry, void, undefined>;
  }

  /**
   * Reads the puts and deletions of a key since the last compaction, oldest first. They begin with the value that the
   * key had at that compaction.
   */
  async history(key: Bytes, options: HistoryOptions = {}): Promise<WatchEvent[]> {
    const { caller } = this.#parts;
    const checked = { ...checkCallOptions(options), ...checkHistoryOptions(options) };
    caller.warnings.checkUnused(options, callUsage("history", checkHistoryOptions.names));

    const events = await readHistory(caller, this.#keys.keyOf(key), checked);
    return events.map((event) => new WatchEvent(event, this.#keys));
  }

  /**
   * Adds an integer to the decimal number in a key, which counts as 0 if it does not exist. Resolves to the number
   * after this call. It counts exactly once, even through a failover.
   */
  async increment(key: Bytes, amount = 1, options: IncrementOptions = {}): Promise<number> {
    return await increment(this.#parts.counters, { key: this.#keys.keyOf(key), amount, options });
  }

  /**
   * Counts a call against a limit per window, which all clients share. A refused call writes nothing. The count is in
   * the key `KEY@START-END`, which expires after its window.
   */
  async rateLimit(key: Bytes, options: RateLimitOptions): Promise<RateLimitResult> {
    return await rateLimit(this.#parts.counters, { key: this.#keys.keyOf(key), options });
  }

  /** Watches a key or a range: `for await (const event of client.watch({ prefix: "a/" }))`. */
  watch(target: KeyTarget, options: WatchOptions = {}): Watcher {
    return new Watcher(this.#parts, { keys: this.#keys, target, options });
  }

  /**
   * Returns an API for JSON values. With a Standard Schema, such as a Zod schema, values are validated and their type
   * is inferred. Without a schema, values are assumed to have the given type: `client.json<Settings>()`.
   */
  json<Input = unknown, Output = Input>(schema?: StandardSchema<Input, Output>): JsonValues<Input, Output> {
    checkSchema(schema);
    return new JsonValues(this.#queue, schema);
  }

  /** Loads a key or a range into memory and keeps it up to date until the mirror or the client is closed. */
  mirror(range: KeyTarget, options: MirrorOptions = {}): Promise<Mirror<Entry>> {
    return Mirror.open(this.#queue, { range, options, decode: (entry) => entry });
  }

  /** Puts a key with a lease, and puts it again whenever the lease is lost or the key is deleted. */
  register(key: Bytes, value: Bytes, options: RegistrationOptions = {}): Promise<Registration<Bytes>> {
    return Registration.open(this.#queue, { key, value, options, encode: (item) => copyBytes(item, "value") });
  }

  /** Grants a lease and keeps it alive until it is revoked, released or lost. */
  lease(ttlSeconds: number, options?: LeaseOptions): Promise<Lease> {
    return this.#parts.leases.grant(ttlSeconds, options);
  }

  /** Acquires a lock, waiting for earlier holders. The lock is held until it is released or its lease is lost. */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return new Lock((await takeTurn(this.#queue, { name, value: "", waits: true, options }))!);
  }

  /** Acquires a lock without waiting. Resolves to undefined if the caller would have to wait. */
  async tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    const turn = await takeTurn(this.#queue, { name, value: "", waits: false, options });
    return turn === undefined ? undefined : new Lock(turn);
  }

  /**
   * Runs `run` while holding a lock, and releases the lock afterwards. Once `run` has started, this method always
   * settles with the result or error of `run`. If the release fails, the client calls `onWarning` and retries in the
   * background.
   */
  async withLock<Result>(
    name: string,
    run: (lock: Lock) => Promise<Result>,
    options: LockOptions = {},
  ): Promise<Result> {
    checkFunction(run, "run");
    const turn = (await takeTurn(this.#queue, { name, value: "", waits: true, options }))!;

    return await this.#parts.leases.sessions.run(turn.lease, async () => {
      try {
        return await run(new Lock(turn));
      } finally {
        await turn.lease[Symbol.asyncDispose]();
      }
    });
  }

  /**
   * Claims one tick of a scheduled job. Of all calls with the same `job` and `tick`, one resolves to a claim and the
   * others to undefined. `tick` must be the scheduled time or another name that all processes agree on, not the current
   * time. If the claimant dies, no other process runs the tick.
   */
  claimTick(job: string, tick: Date | string | number, options: ClaimOptions = {}): Promise<TickClaim | undefined> {
    return claimTick(this.#queue, { job, tick, options });
  }

  /** Returns the election with the given name. Sends no request. */
  election(name: string): Election {
    return new Election(name, this.#queue);
  }

  /**
   * Waits for the lock or election whose name, which may be any bytes, is this client's namespace. The caller must
   * revoke the lease. For `etcdctl`.
   * @internal
   */
  async takeTurn(value: Bytes, options: LockOptions): Promise<Turn> {
    const parts = this.#queue;
    const turn = (await takeTurn(parts, { name: "", value, waits: true, options }))!;
    parts.leases.sessions.take(turn.lease);
    return turn;
  }

  get #queue(): QueueParts {
    const { caller, leases } = this.#parts;
    return { caller, leases, values: this, keys: this.#keys, watch: (target, options) => this.watch(target, options) };
  }
}
