/** The most recent changes from a watch, newest first. Older ones are dropped, but still counted. */
import type { Change, Changes } from "../api/index.ts";

/** A change with its sequence number and time of arrival. */
export interface LoggedChange extends Change {
  readonly number: number;
  /** When the page received the change. */
  readonly atMs: number;
}

/** Maximum number of changes to keep. */
export const changesMax = 500;

/** A bounded buffer of the most recent changes. */
export class ChangeLog {
  #kept: readonly LoggedChange[] = [];
  #count = 0;
  #isCut = false;

  /** The retained changes, sorted from newest to oldest. */
  get kept(): readonly LoggedChange[] {
    return this.#kept;
  }

  /** The total number of changes received, including dropped ones. */
  get count(): number {
    return this.#count;
  }

  /** Whether the server omitted some changes. */
  get isCut(): boolean {
    return this.#isCut;
  }

  /** Adds changes, in the order in which they were made. */
  add({ changes, isCut }: Omit<Changes, "revision">, atMs: number): void {
    this.#isCut ||= isCut;
    const fresh = changes.map((change, at) => ({ ...change, atMs, number: this.#count + at }));
    this.#count += changes.length;
    this.#kept = [...fresh.slice(-changesMax).reverse(), ...this.#kept].slice(0, changesMax);
  }
}
