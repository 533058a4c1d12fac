/** Service registration: a key on a lease, which is put again whenever the lease is lost or the key is deleted. */
import { decodeText } from "@etcd-ts/proto";
import { checkCount, checkMilliseconds, checkSignal, copyBytes, optionsCheck } from "../arguments/index.ts";
import { type Bytes, Inspectable, ownGetters } from "../kv/index.ts";
import type { Lease } from "../lease/index.ts";
import { Backoff, EtcdError, errorOf, needsReload } from "../rpc/index.ts";
import { checkErrorCallback, lifetimeOf, notify, type RecipeParts } from "./recipe-parts.ts";

const ttlSecondsDefault = 10;
const backoffMaxMs = 2_000;
const checkOptions = optionsCheck(
  { ttlSeconds: checkCount, signal: checkSignal, timeoutMs: checkMilliseconds, onError: checkErrorCallback },
  { ttl: "use ttlSeconds", lease: "every registration gets a lease of its own" },
);

/** Options of a registration: TTL, cancellation, timeout and error reporting. */
export interface RegistrationOptions {
  /** TTL of the lease: about how long the key outlives a crashed process. Default: 10 s. */
  readonly ttlSeconds?: number | undefined;
  /** A signal that ends the registration when it aborts. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout of each request that grants the lease or puts the key. */
  readonly timeoutMs?: number | undefined;
  /** Called when the registration is lost, and for each failed attempt to register again. */
  readonly onError?: ((error: Error) => void) | undefined;
}

interface RegistrationRequest<Value> {
  readonly key: Bytes;
  readonly value: Value;
  readonly options: RegistrationOptions;
  /** Returns the bytes to store, which must not be modified afterwards. Throws or rejects if the value is invalid. */
  readonly encode: (value: Value, key: Uint8Array) => Bytes | Promise<Bytes>;
}

/** The lease, value and revision of a successful put. */
interface Placed {
  readonly lease: Lease;
  readonly value: Bytes;
  readonly revision: number;
}

/**
 * A key that exists while this process runs and can reach the cluster, until the registration or the client is closed.
 */
export class Registration<Value = Bytes> extends Inspectable {
  readonly #parts: RecipeParts;
  readonly #key: Uint8Array;
  readonly #options: RegistrationOptions;
  readonly #encode: RegistrationRequest<Value>["encode"];
  readonly #lifetime: AbortController;
  #lease: Lease | undefined;
  #placed: Placed | undefined;
  #isDeleted = false;
  /** Settles after the last queued put. Puts run one at a time, so that an old value never replaces a newer one. */
  #queue: Promise<unknown> = Promise.resolve();
  #revoked: Promise<void> | undefined;

  private constructor(parts: RecipeParts, { key, options, encode }: RegistrationRequest<Value>) {
    super();
    exposeGetters(this);
    this.#parts = parts;
    this.#key = copyBytes(key, "key");
    this.#options = checkOptions(options);
    parts.caller.warnings.checkUnused(options, { call: "register", uses: checkOptions.names });
    this.#encode = encode;
    this.#lifetime = lifetimeOf(parts.caller, this.#options.signal);
    this.#lifetime.signal.addEventListener("abort", () => {
      // A client that is being closed revokes the lease itself.
      if (parts.caller.isClosed) return;
      this.#revoked = this.#lease?.revoke();
      this.#revoked?.catch(() => {});
    });
  }

  /**
   * Resolves to a registration once its key is written. A failure of this first attempt is not retried.
   * @internal
   */
  static async open<Value>(parts: RecipeParts, request: RegistrationRequest<Value>): Promise<Registration<Value>> {
    const registration = new Registration(parts, request);
    try {
      await registration.update(request.value);
    } catch (error) {
      registration.#lifetime.abort(error);
      throw error;
    }

    void registration.#maintain();
    return registration;
  }

  /** The key, decoded as UTF-8 text. */
  get key(): string {
    return decodeText(this.#key);
  }

  /** Whether the key exists, as far as this process knows. Sends no request. */
  get isRegistered(): boolean {
    return this.#placed?.lease.isHeld === true && !this.#isDeleted;
  }

  /**
   * Stores a new value, which is also used whenever the key is put again. If this call rejects, the key may have the
   * old or the new value, and the registration goes on using the old value.
   */
  async update(value: Value): Promise<void> {
    const encoded = Promise.resolve(this.#encode(value, this.#key));
    // Avoid an unhandled rejection: the error is reported when the queued put runs.
    encoded.catch(() => {});
    await this.#enqueue(async () => await this.#put(await encoded));
  }

  /** Ends the registration and deletes the key. If this call rejects, the key expires with its lease. */
  async close(): Promise<void> {
    this.#lifetime.abort(errorOf("contextCanceled"));
    await this.#revoked;
  }

  /** Returns the key and its state, for `JSON.stringify` and `console.log`. */
  toJSON(): { key: string; isRegistered: boolean } {
    return { key: this.key, isRegistered: this.isRegistered };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.leases.awaitCleanup(this.close());
  }

  #enqueue(run: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(run);
    this.#queue = done.catch(() => {});
    return done;
  }

  /** Puts the key, and first grants a new lease if there is none or the current one is lost. */
  async #put(value: Bytes): Promise<void> {
    const { ttlSeconds = ttlSecondsDefault, timeoutMs } = this.#options;
    const options = { signal: this.#lifetime.signal, timeoutMs };
    const held = this.#lease?.isHeld === true ? this.#lease : undefined;
    const lease = held ?? (await this.#parts.leases.grantSession(ttlSeconds, "registration", options));
    this.#lease = lease;

    try {
      const { revision } = await this.#parts.values.put(this.#key, value, { ...options, lease });
      this.#placed = { lease, value, revision };
      this.#isDeleted = false;
    } catch (error) {
      const isGone = error instanceof EtcdError && error.code === "leaseNotFound";
      if (isGone || (options.signal.aborted && held === undefined)) lease.revoke().catch(() => {});
      if (!isGone || held === undefined) throw error;
      // The lease was revoked or has expired before a renewal noticed it, so put the key again with a new lease.
      await this.#put(value);
    }
  }

  /**
   * Puts the key again whenever it is deleted or its lease is lost. Runs until the registration ends, and never
   * rejects.
   */
  async #maintain(): Promise<void> {
    const { signal } = this.#lifetime;
    const { clock, random } = this.#parts.caller.ports;
    const backoff = new Backoff(random, { minMs: 100, maxMs: backoffMaxMs });
    while (!signal.aborted) {
      try {
        const sinceMs = clock.nowMs();
        if (this.isRegistered) await this.#waitForLoss(this.#placed!);
        if (clock.nowMs() - sinceMs > backoffMaxMs) backoff.reset();
        await this.#parts.caller.pause(backoff.next(), signal);
        await this.#enqueue(() => this.#put(this.#placed!.value));
      } catch (error) {
        if (!signal.aborted) notify(this.#options.onError, error as Error);
      }
    }
  }

  /** Resolves when the lease is lost, the key is deleted, or the watch cannot resume and may have missed a deletion. */
  async #waitForLoss({ lease, revision }: Placed): Promise<void> {
    const { signal } = lease;
    const watcher = this.#parts.watch(this.#key, { startRevision: revision + 1, only: "delete", signal });
    try {
      await watcher.next();
    } catch (error) {
      if (needsReload(error)) return;
      // The user lacks permission to watch the key, so wait only for the loss of the lease, which its renewals detect.
      if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
    } finally {
      watcher.cancel();
    }

    if (this.#lifetime.signal.aborted) return;
    this.#isDeleted = true;
    notify(this.#options.onError, signal.aborted ? (signal.reason as Error) : errorOf("keyNotFound"));
  }
}

const exposeGetters = ownGetters(Registration.prototype, ["key", "isRegistered"]);
