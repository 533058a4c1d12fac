/**
 * Tokens of the kind "simple": opaque strings that every member knows because they come from the log. Each member
 * expires a token by its own clock, one TTL after the token was last used on that member. As in etcd, no token survives
 * a restart, and clients log in again.
 *
 * A login that is applied late must not revive an expired token, so the TTL then starts at the time of the login. The
 * journal supplies that time (`backdate`). Under Raft, the entry has it (`markLate`).
 *
 * Bounds: at most `countMax` tokens are kept, beyond which the oldest are evicted. Expired tokens are dropped when new
 * ones are added.
 */
import type { Clock } from "../../ports/index.ts";

/** Options for a member's store of simple auth tokens. */
export interface SimpleTokensOptions {
  readonly ttlMs: number;
  readonly countMax?: number;
}

/** The prefix of the digest that is stored in place of a token's random part. A client's token never starts with it. */
export const digestPrefix = "sha256:";

/**
 * Computes the digests that replace the random part of tokens in log entries, so that a reader of the log cannot use
 * the tokens.
 */
export interface TokenDigests {
  /** Returns the digest of a token's random part, beginning with `digestPrefix`. */
  of(secret: string): string;
}

/** The log entry of a login. */
export interface LoginEntry {
  readonly index: number;
  /** The wall clock of the member that proposed it. Undefined if that was Go etcd or a release before 1.6. */
  readonly timeMs: number | undefined;
}

const countMaxDefault = 1_000_000;
/**
 * Maximum number of expired tokens that are dropped each time a token is assigned. It is large enough to keep up with
 * expiries, and small enough not to block the event loop.
 */
const dropsMax = 100;

/** The owner record that all of a user's current tokens share. Setting `isGone` invalidates all of them at once. */
interface Holder {
  readonly username: string;
  isGone: boolean;
}

interface Token {
  readonly holder: Holder;
  usedMs: number;
  /** When the token was last moved to the end of the eviction order. */
  placedMs: number;
}

/** The table of "simple" tokens, which expire some time after their last use on this member. */
export class SimpleTokens {
  readonly #clock: Pick<Clock, "nowMs" | "wallMs">;
  readonly #ttlMs: number;
  readonly #countMax: number;
  readonly #tokens = new Map<string, Token>();
  readonly #holders = new Map<string, Holder>();
  #issuedMs: number | undefined;
  #lateIndex = 0;

  constructor(clock: Pick<Clock, "nowMs" | "wallMs">, { ttlMs, countMax = countMaxDefault }: SimpleTokensOptions) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#countMax = countMax;
  }

  get count(): number {
    return this.#tokens.size;
  }

  /** Returns whether the table still holds the token, even if it has expired or `forget` has invalidated it. */
  has(token: string): boolean {
    return this.#tokens.has(token);
  }

  /** Records a token for a user, after dropping some expired tokens. */
  assign(token: string, username: string, entry?: LoginEntry): void {
    const nowMs = this.#clock.nowMs();
    this.#dropExpired(nowMs);
    const holder = this.#holders.get(username) ?? { username, isGone: false };
    this.#holders.set(username, holder);
    this.#tokens.set(token, { holder, usedMs: this.#issuedMs ?? nowMs - this.#ageMs(entry), placedMs: nowMs });
  }

  /** Records that the entries up to `index` may have been committed long before this member applies them. */
  markLate(index: number): void {
    this.#lateIndex = Math.max(this.#lateIndex, index);
  }

  /**
   * Runs `apply`, and makes the TTL of every token that it assigns start at `issuedMs`. Use it for logins that are
   * applied late.
   */
  backdate(issuedMs: number, apply: () => void): void {
    this.#issuedMs = issuedMs;
    try {
      apply();
    } finally {
      this.#issuedMs = undefined;
    }
  }

  /**
   * Returns the token's user and restarts the token's TTL. Returns undefined for an unknown, invalidated or expired
   * token.
   */
  use(token: string): string | undefined {
    const found = this.#tokens.get(token);
    if (found === undefined || found.holder.isGone) return undefined;
    const nowMs = this.#clock.nowMs();
    if (nowMs - found.usedMs > this.#ttlMs) return undefined;
    found.usedMs = nowMs;
    return found.holder.username;
  }

  /** Invalidates all tokens of a user. */
  forget(username: string): void {
    const holder = this.#holders.get(username);
    if (holder === undefined) return;
    holder.isGone = true;
    this.#holders.delete(username);
  }

  /** Invalidates all tokens of all users. */
  clear(): void {
    this.#tokens.clear();
    this.#holders.clear();
  }

  /** Returns the age of a login. It is 0 unless the entry is late, so that a wrong clock breaks no ordinary login. */
  #ageMs(entry: LoginEntry | undefined): number {
    if (entry?.timeMs === undefined || entry.index > this.#lateIndex) return 0;
    return Math.max(0, this.#clock.wallMs() - entry.timeMs);
  }

  /**
   * Drops expired tokens from the front of the eviction order, and stops at the first token that was queued less than a
   * TTL ago. A token that is still in use moves to the end instead. A full table also evicts tokens that have not
   * expired.
   */
  #dropExpired(nowMs: number): void {
    let drops = 0;
    for (const [token, found] of this.#tokens) {
      const isFull = this.#tokens.size >= this.#countMax;
      if ((nowMs - found.placedMs <= this.#ttlMs && !isFull) || drops++ === dropsMax) return;
      this.#tokens.delete(token);
      if (found.holder.isGone || nowMs - found.usedMs > this.#ttlMs || isFull) continue;
      found.placedMs = nowMs;
      this.#tokens.set(token, found);
    }
  }
}
