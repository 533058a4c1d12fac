/**
 * Caches and throttles password checks. A hash takes tens of milliseconds on the thread pool that disk I/O also uses,
 * and after a restart all clients log in at once. Successful checks are therefore cached by password and hash,
 * identical concurrent checks are coalesced, and the rest are queued; a queued check is skipped if all its clients have
 * disconnected. Instances can be chained, so that a flood of logins through one entry point does not delay the others.
 *
 * Bounds: `rememberedMax` cached passwords, stored as HMAC digests; `waitingMax` queued checks.
 */
import { createHmac, randomBytes } from "node:crypto";
import { availableParallelism } from "node:os";
import { Semaphore } from "../../lib/semaphore.ts";
import { type Passwords, PasswordsBusyError } from "../../ports/index.ts";

const rememberedMax = 100_000;

/** Limits on the number of running and queued password checks. */
export interface PasswordLine {
  readonly runningMax: number;
  readonly waitingMax: number;
}

/** Default limits. The libuv thread pool has four threads; at least one stays free for I/O. */
const wholeLine: PasswordLine = {
  runningMax: Math.min(3, Math.max(2, availableParallelism())),
  waitingMax: 10_000,
};

/** A pending check, with one callback per caller that reports whether it still needs the result. */
interface Check {
  readonly result: Promise<boolean>;
  readonly wanted: (() => boolean)[];
}

/** Adds a cache and a concurrency limit to `Passwords`. Rejects with `PasswordsBusyError` when the queue is full. */
export class PasswordChecks implements Passwords {
  readonly #passwords: Passwords;
  readonly #turns: Semaphore;
  readonly #key = randomBytes(32);
  /**
   * Digests of verified (hash, password) pairs, oldest first. A password change alters the hash, so old entries stop
   * matching.
   */
  readonly #right = new Set<string>();
  readonly #checks = new Map<string, Check>();

  constructor(passwords: Passwords, line: PasswordLine = wholeLine) {
    this.#passwords = passwords;
    this.#turns = new Semaphore({ ...line, tooMany: () => new PasswordsBusyError("too many passwords to check") });
  }

  hash(password: string): Promise<string> {
    return this.#turns.run(() => this.#passwords.hash(password));
  }

  matches(password: string, hash: string, isWanted: () => boolean = () => true): Promise<boolean> {
    const digest = createHmac("sha256", this.#key).update(`${hash}\n${password}`).digest("base64");
    if (this.#right.has(digest)) return Promise.resolve(true);
    const same = this.#checks.get(digest);
    if (same !== undefined) {
      same.wanted.push(isWanted);
      return same.result;
    }
    const wanted = [isWanted];
    const check = async () => {
      const isHeard = wanted.some((one) => one());
      try {
        const isRight = isHeard && (await this.#passwords.matches(password, hash));
        if (!isRight) return false;
        if (this.#right.size >= rememberedMax) this.#right.delete(this.#right.values().next().value!);
        this.#right.add(digest);
        return true;
      } finally {
        this.#checks.delete(digest);
      }
    };
    const result = this.#turns.run(check);
    this.#checks.set(digest, { result, wanted });
    // Remove the entry on a rejection: a check that a full queue rejected never ran, so it did not remove its own
    // entry.
    result.catch(() => this.#checks.delete(digest));
    return result;
  }
}
