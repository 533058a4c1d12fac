/** Tracks the last client's write of a member's log, which heartbeats report. */

import { DecodeError } from "@etcd-ts/proto";
import type { Entry } from "@etcd-ts/raft";
import { isClientWrite } from "../../member/index.ts";
import { readLogRequest } from "../../state/apply/index.ts";
import type { ArchivePoint, Heartbeat, TimedIndex } from "./archive/index.ts";

/** The last write among the entries that this process has applied, and the entries that it has not seen. */
export class LastWrite {
  #seen: TimedIndex = { index: 0, timeMs: 0 };
  /** The last entry that was applied before the start, or skipped by a snapshot; 0 if none of them can be a write. */
  #unseenIndex: number;
  #lastIndex: number;

  /** A cluster has not run before its second term, so its entries up to then come from a bootstrap or a restore. */
  constructor({ applied, term }: { readonly applied: number; readonly term: number }) {
    this.#unseenIndex = term <= 1 ? 0 : applied;
    this.#lastIndex = applied;
  }

  /** Notes a batch of consecutive entries that were applied at `timeMs`. */
  applied(entries: readonly Entry[], timeMs: number): void {
    const before = (entries[0]?.index ?? 0) - 1;
    if (before > this.#lastIndex) this.#unseenIndex = before;
    this.#lastIndex = before + entries.length;

    const write = entries.findLast(isWrite);
    if (write !== undefined) this.#seen = { index: write.index, timeMs };
  }

  /** Returns the last entry that may be a write, given the timeline's last heartbeat and segment. */
  after(previous: Heartbeat | undefined, tail: ArchivePoint | undefined, nowMs: number): TimedIndex {
    const index = this.#unseenIndex;
    const reported = previous !== undefined && previous.applied.index >= index ? previous.lastWrite : undefined;
    const earlier = reported ?? { index, timeMs: tail !== undefined && tail.index >= index ? tail.timeMs : nowMs };
    return this.#seen.index > earlier.index ? this.#seen : earlier;
  }
}

/** Returns whether an entry counts as a write. The revocation of a lease does not: it needs no client. */
export function isWrite(entry: Entry): boolean {
  try {
    return isClientWrite(entry) && readLogRequest(entry.data).field !== "leaseRevoke";
  } catch (error) {
    if (error instanceof DecodeError) return true;
    throw error;
  }
}
