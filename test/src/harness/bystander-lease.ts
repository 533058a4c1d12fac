/**
 * The bystander's lease and the lock on it. A renewal that is not acknowledged within an eighth of the TTL is sent
 * again to the next member. Losing the lease is a violation, unless a full TTL has passed since the last acknowledged
 * renewal and the bystander itself was late in sending a subsequent renewal.
 */
import { status } from "@grpc/grpc-js";
import type { BystanderView, Contact } from "./bystander-view.ts";
import type { Message, Stream } from "./etcd-client.ts";

interface Held {
  readonly id: string;
  readonly key: Buffer;
  /** Whether the lock's key has been written. */
  isLocked: boolean;
  /** When the last acknowledged renewal, or the grant, was sent. The lease cannot expire within a TTL of this time. */
  confirmedMs: number;
}

/** A keep-alive stream, and the times at which its unacknowledged renewals were sent, oldest first. */
interface Renewals {
  readonly stream: Stream;
  readonly sentMs: number[];
}

/** The bystander's lease, and the lock that it holds on that lease. After each loss it acquires the lock again. */
export class BystanderLease {
  slowestRenewalMs = 0;
  renewalCount = 0;
  readonly #view: BystanderView;
  readonly #ttlMs: number;
  readonly #streams = new Map<Contact, Renewals>();
  #held: Held | undefined;
  #isAcquiring = false;
  #contact: Contact | undefined;
  /** Time at which the oldest unacknowledged renewal was sent, on the `BystanderView.nowMs` clock. */
  #pendingSinceMs: number | undefined;
  /**
   * Time at which the last renewal was sent. `#lateMs` is the last time at which a renewal was late. Both are
   * `performance.now()` values.
   */
  #sentMs = 0;
  #lateMs = Number.NEGATIVE_INFINITY;

  constructor(view: BystanderView) {
    this.#view = view;
    this.#ttlMs = 1_000 * (view.options.ttlSeconds ?? 2);
  }

  /** Whether the lock was acquired, and no loss has been noticed since. */
  get isHeld(): boolean {
    return this.#held?.isLocked === true;
  }

  /** Starts to acquire the lock if it is not held, and sends a renewal if one is due. */
  tick(): void {
    if (!this.isHeld) void this.#acquire();
    if (this.#held === undefined || this.#overdueMs < 0) return;

    const isPending = this.#pendingSinceMs !== undefined;
    if (isPending || this.#contact === undefined) this.#contact = this.#view.after(this.#contact);
    this.#noteLateness();
    this.#pendingSinceMs ??= this.#view.nowMs;
    this.#sentMs = performance.now();

    const { stream, sentMs } = this.#renewalsAt(this.#contact);
    sentMs.push(this.#sentMs);
    stream.write({ ID: this.#held.id });
  }

  /**
   * Reads the lock's key, and records the lock as lost if the key is gone. Resolves to false if no member responded.
   */
  async checkLock(): Promise<boolean> {
    const held = this.#held;
    if (held?.isLocked !== true) return true;

    const response = await this.#view.call("KV.Range", { key: held.key });
    if (response?.kvs.length === 0) this.#lose(held, "lost lock: its key is gone");
    return response !== undefined;
  }

  /** Revokes the lease; `tick` must not be called afterwards. */
  async release(): Promise<void> {
    const held = this.#held;
    this.#held = undefined;
    if (this.#pendingSinceMs !== undefined) this.#measure(this.#pendingSinceMs);
    if (held !== undefined) await this.#view.call("Lease.LeaseRevoke", { ID: held.id });
  }

  async #acquire(): Promise<void> {
    if (this.#isAcquiring) return;

    this.#isAcquiring = true;
    this.#held ??= await this.#grant();
    if (this.#held !== undefined) await this.#lock(this.#held);
    this.#isAcquiring = false;
  }

  async #grant(): Promise<Held | undefined> {
    this.#sentMs = performance.now();
    const lease = await this.#view.call("Lease.LeaseGrant", { TTL: this.#ttlMs / 1_000 });
    if (lease === undefined) return undefined;

    // Use the same key name as etcd's lock recipe.
    const key = this.#view.key(`lock/${BigInt(lease.ID).toString(16)}`);
    return { id: lease.ID, key, isLocked: false, confirmedMs: this.#sentMs };
  }

  /** Writes the lock's key. The lease is renewed meanwhile, so a slow write cannot let it expire. */
  async #lock(held: Held): Promise<void> {
    const response = await this.#view.call("KV.Put", { key: held.key, lease: held.id }, ({ code }) => {
      if (code !== status.NOT_FOUND) return false;
      this.#lose(held, "lost lease: it was gone before the lock was acquired");
      return true;
    });
    held.isLocked = response !== undefined;
  }

  #renewalsAt(contact: Contact): Renewals {
    const known = this.#streams.get(contact);
    if (known !== undefined) return known;

    const stream = contact.client.stream("Lease.LeaseKeepAlive");
    const renewals: Renewals = { stream, sentMs: [] };
    this.#streams.set(contact, renewals);
    // A member responds to the renewals of a stream in order, so each response belongs to the oldest entry of `sentMs`.
    stream.on("data", (response: Message) => this.#receive(contact, { ...response, sentMs: renewals.sentMs.shift() }));
    stream.on("error", (error) => this.#view.failed(`renewal at ${contact.endpoint}`, error));
    stream.on("status", () => this.#streams.delete(contact));
    return renewals;
  }

  #receive(contact: Contact, { ID, TTL, sentMs }: Message): void {
    const held = this.#held;
    if (held === undefined || held.id !== ID) return;
    if (Number(TTL) <= 0) return this.#lose(held, `lost lease: ${contact.endpoint} does not know it`);

    held.confirmedMs = Math.max(held.confirmedMs, sentMs);
    if (this.#pendingSinceMs === undefined) return;

    this.#measure(this.#pendingSinceMs);
    this.renewalCount++;
    this.#contact = contact;
  }

  #measure(sinceMs: number): void {
    this.slowestRenewalMs = Math.max(this.slowestRenewalMs, this.#view.nowMs - sinceMs);
    this.#pendingSinceMs = undefined;
  }

  /** Time since the next lease renewal became due. It is negative if the renewal is not due yet. */
  get #overdueMs(): number {
    return performance.now() - this.#sentMs - this.#ttlMs / (this.#pendingSinceMs === undefined ? 4 : 8);
  }

  /**
   * Records a renewal as late once it is overdue by an eighth of the TTL. A shorter delay still leaves time to try
   * three members.
   */
  #noteLateness(): void {
    if (this.#overdueMs > this.#ttlMs / 8) this.#lateMs = performance.now();
  }

  #lose(held: Held, text: string): void {
    if (this.#held !== held) return;
    this.#held = undefined;
    this.#noteLateness();
    if (this.#pendingSinceMs !== undefined) this.#measure(this.#pendingSinceMs);

    const ageMs = performance.now() - held.confirmedMs;
    const loss = `${text}, ${ageMs.toFixed(0)} ms after the last acknowledged renewal`;
    const wasLate = this.#lateMs > held.confirmedMs;
    if (wasLate && ageMs >= this.#ttlMs) this.#view.excuse(`${loss}; a later one was not sent on time`);
    else this.#view.complain(loss);
  }
}
