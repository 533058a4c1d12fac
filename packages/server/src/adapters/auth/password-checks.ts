/**
 * Passwords checked once, and few at a time. A hash costs tens of milliseconds of a thread that the disk needs too, and after a
 * restart all clients log in at once. So a password that was right is remembered with its hash, equal checks under way are one,
 * and the others wait in a line, which leaves out whoever has gone meanwhile.
 *
 * Checks may stand in two lines, one behind the other: then no flood at one door holds up those at another.
 *
 * Bounds: `rememberedMax` passwords, kept as keyed digests; `waitingMax` checks in the line.
 */
import { createHmac, randomBytes } from "node:crypto";
import { availableParallelism } from "node:os";
import { type Passwords, PasswordsBusyError } from "../../ports/index.ts";

const rememberedMax = 100_000;

/** How many checks run at a time, and how many may wait for their turn. */
export interface PasswordLine {
  readonly runningMax: number;
  readonly waitingMax: number;
}

/** Node has four threads for such work; one stays free. */
const wholeLine: PasswordLine = {
  runningMax: Math.min(3, Math.max(2, availableParallelism())),
  waitingMax: 10_000,
};

/** A check that has not ended, and who waits for it. */
interface Check {
  readonly result: Promise<boolean>;
  readonly wanted: (() => boolean)[];
}

/** See the top of this file. Rejects with `PasswordsBusyError` when the line is full. */
export class PasswordChecks implements Passwords {
  readonly #passwords: Passwords;
  readonly #line: PasswordLine;
  readonly #key = randomBytes(32);
  /** Digests of passwords with the hashes they fit; the oldest first. A new password has another hash. */
  readonly #right = new Set<string>();
  readonly #checks = new Map<string, Check>();
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(passwords: Passwords, line: PasswordLine = wholeLine) {
    this.#passwords = passwords;
    this.#line = line;
  }

  hash(password: string): Promise<string> {
    return this.#inTurn(() => this.#passwords.hash(password));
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
    const result = this.#inTurn(check);
    this.#checks.set(digest, { result, wanted });
    // One that found no place in the line never began.
    result.catch(() => this.#checks.delete(digest));
    return result;
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running < this.#line.runningMax) this.#running++;
    else if (this.#waiting.length >= this.#line.waitingMax) throw new PasswordsBusyError("too many passwords to check");
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await work();
    } finally {
      // Whoever waits takes over the place, which so stays counted.
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
