/**
 * The bystander's lease and the lock on it. A renewal goes to one member, and to the next whenever it is not acknowledged within an
 * eighth of the TTL. A loss is a problem only if all recent renewals were sent on time.
 */
import type { BystanderView, Contact } from "./bystander-view.ts";
import type { Message, Stream } from "./etcd-client.ts";

/** How long after a late renewal a loss is excused, beyond the TTL: the revocation must be committed, and then noticed. */
const noticeMs = 5_000;

interface Held {
  readonly id: string;
  readonly key: Buffer;
}

/** Holds a lock, and acquires it again after each loss. */
export class BystanderLease {
  slowestRenewalMs = 0;
  renewalCount = 0;
  readonly #view: BystanderView;
  readonly #ttlMs: number;
  readonly #streams = new Map<Contact, Stream>();
  #held: Held | undefined;
  #isAcquiring = false;
  #contact: Contact | undefined;
  /** When the oldest unacknowledged renewal was sent, on the view's clock. */
  #pendingSinceMs: number | undefined;
  /** When the last renewal was sent, and when one was last late, in real time. */
  #sentMs = 0;
  #lateMs = Number.NEGATIVE_INFINITY;

  constructor(view: BystanderView) {
    this.#view = view;
    this.#ttlMs = 1_000 * (view.options.ttlSeconds ?? 2);
  }

  /** Whether the lock was acquired, and no loss has been noticed since. */
  get isHeld(): boolean {
    return this.#held !== undefined;
  }

  /** Sends a renewal if one is due. */
  tick(): void {
    if (this.#held === undefined) return void this.#acquire();
    const isPending = this.#pendingSinceMs !== undefined;
    if (this.#overdueMs < 0) return;
    if (isPending || this.#contact === undefined) this.#contact = this.#view.after(this.#contact);
    this.#noteLateness();
    this.#pendingSinceMs ??= this.#view.nowMs;
    this.#sentMs = performance.now();
    this.#streamTo(this.#contact).write({ ID: this.#held.id });
  }

  /** Reads the lock's key. Resolves to false if no member responded. */
  async checkLock(): Promise<boolean> {
    const held = this.#held;
    if (held === undefined) return true;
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
    const askedMs = performance.now();
    const lease = await this.#view.call("Lease.LeaseGrant", { TTL: this.#ttlMs / 1_000 });
    if (lease !== undefined) {
      // The key that etcd's lock recipe writes.
      const key = this.#view.key(`lock/${BigInt(lease.ID).toString(16)}`);
      // Renewals begin only after this put, so the lease may expire while it waits.
      const mayHaveExpired = () => performance.now() - askedMs > this.#ttlMs;
      const put = await this.#view.call("KV.Put", { key, lease: lease.ID }, mayHaveExpired);
      if (put !== undefined) this.#held = { id: lease.ID, key };
      this.#sentMs = askedMs;
    }
    this.#isAcquiring = false;
  }

  #streamTo(contact: Contact): Stream {
    const known = this.#streams.get(contact);
    if (known !== undefined) return known;
    const stream = contact.client.stream("Lease.LeaseKeepAlive");
    this.#streams.set(contact, stream);
    stream.on("data", (response: Message) => this.#receive(contact, response));
    stream.on("error", (error) => this.#view.failed(`renewal at ${contact.endpoint}`, error));
    stream.on("status", () => this.#streams.delete(contact));
    return stream;
  }

  #receive(contact: Contact, { ID, TTL }: Message): void {
    const held = this.#held;
    if (held === undefined || held.id !== ID) return;
    if (Number(TTL) <= 0) return this.#lose(held, `lost lease: ${contact.endpoint} does not know it`);
    if (this.#pendingSinceMs === undefined) return;
    this.#measure(this.#pendingSinceMs);
    this.renewalCount++;
    this.#contact = contact;
  }

  #measure(sinceMs: number): void {
    this.slowestRenewalMs = Math.max(this.slowestRenewalMs, this.#view.nowMs - sinceMs);
    this.#pendingSinceMs = undefined;
  }

  /** Time since the next renewal became due; negative before. */
  get #overdueMs(): number {
    return performance.now() - this.#sentMs - this.#ttlMs / (this.#pendingSinceMs === undefined ? 4 : 8);
  }

  /** With this much delay at each of three members, a renewal still reaches the last one within the TTL. */
  #noteLateness(): void {
    if (this.#overdueMs > this.#ttlMs / 8) this.#lateMs = performance.now();
  }

  #lose(held: Held, text: string): void {
    if (this.#held !== held) return;
    this.#held = undefined;
    this.#noteLateness();
    if (this.#pendingSinceMs !== undefined) this.#measure(this.#pendingSinceMs);
    if (performance.now() - this.#lateMs > this.#ttlMs + noticeMs) this.#view.complain(text);
    else this.#view.excuse(`${text}, after a renewal that was sent late`);
  }
}
