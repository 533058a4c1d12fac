/**
 * Limits how long a response that is sent at its client's pace can delay a compaction, which waits for the open
 * cursors.
 */
import type { RangeCursor } from "../../state/mvcc/index.ts";
import type { Writable } from "./long-reads.ts";

/**
 * The time for which a compaction waits for a response. etcd also fails a stream whose revision is compacted. It never
 * fails a unary response, which it buffers whole, so that gets longer.
 */
export const compactionWaitMs = { stream: 2_000, unary: 10_000 } as const;

/** Tells a `LongRead` when it must give up its cursors. Create it after the read has got its last slot. */
export class CompactionDeadline {
  isPassed = false;
  #wake: (() => void) | undefined;

  constructor(cursors: Iterable<RangeCursor>, waitMsMax: number) {
    const onWait = (waitedMs: number) => {
      if (this.isPassed || waitedMs < waitMsMax) return;
      this.isPassed = true;
      this.#wake?.();
    };
    for (const cursor of cursors) cursor.onCompactionWait = onWait;
  }

  /** Returns a wait that ends when `response` is writable or the deadline passes. */
  or(response: Writable): Writable {
    return {
      onWritable: (run) => {
        this.#wake = run;
        response.onWritable(run);
      },
    };
  }
}
