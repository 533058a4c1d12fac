/** The last changes that a watch reported, the newest first. A flood of them keeps the newest, and counts the rest. */
import type { Change, Changes } from "../api/index.ts";

/** A change with its place among all that were reported. */
export interface LoggedChange extends Change {
  readonly number: number;
  /** When the page received the change. */
  readonly atMs: number;
}

/** Changes that are kept; nobody reads further back. */
export const changesMax = 500;

/** Keeps changes as they come. */
export class ChangeLog {
  #kept: readonly LoggedChange[] = [];
  #count = 0;
  #isCut = false;

  /** The newest changes, the last one first. */
  get kept(): readonly LoggedChange[] {
    return this.#kept;
  }

  /** Number of all changes that came, kept or not. */
  get count(): number {
    return this.#count;
  }

  /** Whether some of them never came. */
  get isCut(): boolean {
    return this.#isCut;
  }

  /** Takes changes in, in the order in which they were made. */
  add({ changes, isCut }: Omit<Changes, "revision">, atMs: number): void {
    this.#isCut ||= isCut;
    const fresh = changes.map((change, at) => ({ ...change, atMs, number: this.#count + at }));
    this.#count += changes.length;
    this.#kept = [...fresh.slice(-changesMax).reverse(), ...this.#kept].slice(0, changesMax);
  }
}
