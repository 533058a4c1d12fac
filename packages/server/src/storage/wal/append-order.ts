/**
 * The order of the records that one process appends to a WAL. A restart would refuse a WAL that breaks it, or go back
 * on a vote, so the process stops before such a record is written. The records of earlier processes are input, and
 * nothing is asserted about them.
 */
import type { raftpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";

/** Asserts that each record fits the ones that were appended before it. */
export class AppendOrder {
  #lastIndex: number | undefined;
  #hardState: raftpb.HardState | undefined;

  entries(entries: readonly raftpb.Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;

    assert(first.index <= (this.#lastIndex ?? first.index) + 1, "the WAL's entries have no gap");
    assert(first.index > (this.#hardState?.commit ?? -1), "the WAL never overwrites a committed entry");
    this.#lastIndex = first.index + entries.length - 1;
    assert(entries.at(-1)?.index === this.#lastIndex, "the entries of a batch are consecutive");
  }

  hardState(next: raftpb.HardState): void {
    const { term, vote } = this.#hardState ?? next;
    assert(next.term >= term, "the WAL's term never decreases");
    assert(next.term > term || vote === 0n || next.vote === vote, "the WAL has one vote for each term");
    assert(next.commit <= (this.#lastIndex ?? next.commit), "the WAL has every entry that it records as committed");
    this.#hardState = next;
  }

  snapshot(index: number): void {
    if (this.#lastIndex !== undefined) this.#lastIndex = Math.max(this.#lastIndex, index);
  }
}
