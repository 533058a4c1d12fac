/**
 * The tokens of kind "simple": texts that say nothing by themselves, known to every member because they come from the log. Each
 * member forgets a token by its own clock, some time after its last use there. None survives a restart, as in etcd: clients
 * log in again.
 *
 * Bounds: at most `countMax` tokens; beyond them the oldest go. Expired ones go when others come.
 */
import type { Clock } from "../../ports/index.ts";

/** Settings of the tokens that a member keeps. */
export interface SimpleTokensOptions {
  readonly ttlMs: number;
  readonly countMax?: number;
}

/** The prefix of the digest that is stored in place of a token's random part. A client's token never starts with it. */
export const digestPrefix = "sha256:";

/** Replaces the random part of tokens in a log that others can read. */
export interface TokenDigests {
  /** Returns whether new logins are recorded as digests. */
  isInUse(): boolean;
  /** Returns the digest of a token's random part, beginning with `digestPrefix`. */
  of(secret: string): string;
}

const countMaxDefault = 1_000_000;
/** Maximum number of expired tokens dropped per new token: enough to keep up, and too few to cause a pause. */
const dropsMax = 100;

/** All tokens that a user got since they were last sent away. */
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

/** See the top of this file. */
export class SimpleTokens {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #ttlMs: number;
  readonly #countMax: number;
  readonly #tokens = new Map<string, Token>();
  readonly #holders = new Map<string, Holder>();
  #issuedMs: number | undefined;

  constructor(clock: Pick<Clock, "nowMs">, { ttlMs, countMax = countMaxDefault }: SimpleTokensOptions) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#countMax = countMax;
  }

  get count(): number {
    return this.#tokens.size;
  }

  /** Whether a token was given to anybody here; it may have ended since. */
  has(token: string): boolean {
    return this.#tokens.has(token);
  }

  /** Gives a user a token. */
  assign(token: string, username: string): void {
    const nowMs = this.#clock.nowMs();
    this.#dropExpired(nowMs);
    const holder = this.#holders.get(username) ?? { username, isGone: false };
    this.#holders.set(username, holder);
    this.#tokens.set(token, { holder, usedMs: this.#issuedMs ?? nowMs, placedMs: nowMs });
  }

  /** Runs `apply`, and counts the TTL of the tokens that it assigns from `issuedMs`. For logins that are applied late. */
  backdate(issuedMs: number, apply: () => void): void {
    this.#issuedMs = issuedMs;
    try {
      apply();
    } finally {
      this.#issuedMs = undefined;
    }
  }

  /** Returns the token's user and restarts its TTL; undefined for an unknown token. */
  use(token: string): string | undefined {
    const found = this.#tokens.get(token);
    if (found === undefined || found.holder.isGone) return undefined;
    const nowMs = this.#clock.nowMs();
    if (nowMs - found.usedMs > this.#ttlMs) return undefined;
    found.usedMs = nowMs;
    return found.holder.username;
  }

  /** Ends all tokens of a user. */
  forget(username: string): void {
    const holder = this.#holders.get(username);
    if (holder === undefined) return;
    holder.isGone = true;
    this.#holders.delete(username);
  }

  /** Ends all tokens of all users. */
  clear(): void {
    this.#tokens.clear();
    this.#holders.clear();
  }

  /** Those in front came first. One that was used since goes to the end; from the first that came lately on, all did. */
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
