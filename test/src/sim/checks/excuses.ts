/**
 * Tracks failures that an injected fault explains. Each is tolerated and counted under a name, so that a suite's output
 * lists them.
 */
import { isBug, withCauses } from "./bugs.ts";

/** An error that a fault is expected to cause. */
export interface Excuse {
  /** The name under which the tolerated error is counted. */
  readonly name: string;
  /** The exact class of the error, or of one of its causes. */
  readonly errorClass: abstract new (
    ...args: never[]
  ) => Error;
  /** A pattern that the error's message must also match. It is needed if other errors have the same class. */
  readonly message?: RegExp;
}

/** Number of times that each kind of tolerated failure occurred, by name. */
export type ExcuseCounts = Readonly<Record<string, number>>;

/** Counts the tolerated failures (excuses) of one run, or of a series of runs. */
export class Excuses {
  readonly #counts: Record<string, number> = {};

  /** The number of tolerated failures, by name. The returned object reflects later updates. */
  get counts(): ExcuseCounts {
    return this.#counts;
  }

  /** Returns whether one of the excuses covers the error, and counts it if so. A bug is never covered. */
  accept(error: unknown, excuses: readonly Excuse[]): boolean {
    if (isBug(error)) return false;

    const excuse = excuses.find((each) => withCauses(error).some((cause) => covers(each, cause)));
    if (excuse === undefined) return false;

    this.count(excuse.name);
    return true;
  }

  /** Counts a failure that the caller has excused. */
  count(name: string, times = 1): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + times;
  }

  /** Adds the counts of another run. */
  add(counts: ExcuseCounts): void {
    for (const [name, times] of Object.entries(counts)) this.count(name, times);
  }

  /** Returns one line that lists each excuse with its count, for a suite's output. */
  summary(): string {
    const items = Object.entries(this.#counts).map(([name, times]) => `${name}: ${times}`);
    return `excused: ${items.length === 0 ? "nothing" : items.sort().join("; ")}`;
  }
}

function covers({ errorClass, message }: Excuse, error: unknown): boolean {
  return error instanceof Error && error.constructor === errorClass && (message?.test(error.message) ?? true);
}
