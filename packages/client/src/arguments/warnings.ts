/** Reports likely mistakes that do not justify an error, because a program that makes them may still be correct. */
import { isNearMiss } from "@etcd-ts/wire";
import { isRecord } from "./values.ts";

/** The maximum number of reported warnings that are remembered in order to suppress duplicates. */
const rememberedMax = 1_000;

/** The options without which a write would be unconditional or permanent. */
const protections = ["guard", "lease", "ttlSeconds"];

/** Describes a call for `unusedOptions`: its name, and the options that have an effect on it. */
export interface Usage {
  readonly call: string;
  readonly uses: readonly string[];
}

/**
 * Returns a warning for each option that is set, but has no effect on the call. Throws a TypeError for one that stands
 * in place of a guard, a lease or a TTL, because it is misspelled.
 */
export function unusedOptions(options: unknown, { call, uses }: Usage): string[] {
  if (!isRecord(options)) return [];

  const unused = Object.keys(options).filter(
    (name) => !uses.includes(name) && options[name] !== undefined && options[name] !== null,
  );
  for (const name of unused) {
    const meant = protections.find((one) => uses.includes(one) && options[one] === undefined && isNearMiss(name, one));
    if (meant !== undefined) throw new TypeError(`${name} is not an option of this call: use ${meant}`);
  }

  return unused.map((name) => `${call} ignores ${name}: it accepts only ${uses.join(", ")}`);
}

/**
 * Passes each distinct warning of a client to a listener, once. After `rememberedMax` distinct warnings, they may
 * repeat.
 */
export class Warnings {
  readonly #listener: (message: string) => void;
  readonly #wantsNotices: boolean;
  readonly #reported = new Set<string>();

  constructor(listener: (message: string) => void, { wantsNotices }: { readonly wantsNotices: boolean }) {
    this.#listener = listener;
    this.#wantsNotices = wantsNotices;
  }

  /**
   * Reports a problem that needs no action, or that a later error will explain. The message is dropped unless the user
   * has set `onWarning`.
   */
  notice(message: string): void {
    if (this.#wantsNotices) this.warn(message);
  }

  /**
   * Reports each message that was not reported before. If the listener throws, the error becomes an unhandled rejection
   * and does not fail the client's call.
   */
  warn(...messages: readonly string[]): void {
    for (const message of messages) {
      if (this.#reported.has(message)) continue;
      if (this.#reported.size === rememberedMax) this.#reported.clear();
      this.#reported.add(message);

      try {
        this.#listener(message);
      } catch (error) {
        void Promise.reject(error);
      }
    }
  }

  /** Warns of each option that is set, but has no effect on the call. */
  checkUnused(options: unknown, usage: Usage): void {
    for (const message of unusedOptions(options, usage)) this.warn(message);
  }
}
