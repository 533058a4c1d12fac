/**
 * The key-value, watch, lease, lock and election API, scoped to a key prefix. `EtcdClient` extends it, and `namespace`
 * returns one.
 */
import { checkFunction, copyBytes } from "./arguments/index.ts";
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
import type { Caller } from "./rpc/index.ts";
import { Watcher, type WatchHub, type WatchOptions } from "./watch/index.ts";

/** The components that a client shares with its namespaces. */
export interface SharedParts {
  readonly caller: Caller;
  readonly hub: WatchHub;
  readonly leases: LeaseKeeper;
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

  /** Acquires a lock without waiting. Resolves to undefined if the lock is already held. */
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
