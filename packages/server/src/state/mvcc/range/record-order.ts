/**
 * Implements the sort orders of a range other than by key. A version to be sorted (a `Candidate`) keeps only its sort
 * key in memory, not its record. The sort key is a number, or the first bytes of the value. Records are read again only
 * to compare values with the same first bytes.
 */
import { KeyValue, SortTarget } from "@etcd-ts/proto";
import { compareBytes } from "../../../lib/bytes.ts";
import type { Revision } from "../key-index/key-index.ts";

/**
 * Number of leading bytes of a value that are kept as its sort key. Values with the same leading bytes are read again
 * to compare them.
 */
const headBytes = 128;

/** A key version to be sorted: its revision, and its sort key (`weight`). */
export interface Candidate extends Revision {
  readonly weight: number | Uint8Array;
}

/** The fields of a KeyValue that a range is filtered and sorted by. The key index has all but the value. */
export type SortFields = Pick<KeyValue, "createRevision" | "modRevision" | "version"> & Partial<KeyValue>;

/** A sort order for records: its direction, and the function that extracts the sort key. */
export interface RecordOrder {
  readonly descending: boolean;
  /** Whether `weigh` needs the value. */
  readonly isByValue: boolean;
  /** Returns the sort key of a record. */
  weigh(kv: SortFields): number | Uint8Array;
}

type Weigh = RecordOrder["weigh"];

const weights: Readonly<Record<number, Weigh>> = {
  [SortTarget.VERSION]: ({ version }) => version,
  [SortTarget.CREATE]: ({ createRevision }) => createRevision,
  [SortTarget.MOD]: ({ modRevision }) => modRevision,
  [SortTarget.VALUE]: ({ value }) => value!.slice(0, headBytes),
};

/** Returns the order for a sort target; `undefined` for KEY and for an invalid target. */
export function recordOrder(target: number, descending: boolean): RecordOrder | undefined {
  const weigh = weights[target];
  return weigh === undefined ? undefined : { descending, isByValue: target === SortTarget.VALUE, weigh };
}

/**
 * Returns the comparator for sorting candidates. `read` loads a record, which needs to stay valid only until `read` is
 * called again.
 */
export function candidateComparison(
  { descending }: RecordOrder,
  read: (revision: Revision) => Uint8Array,
): (a: Candidate, b: Candidate) => number {
  const ascending = (a: Candidate, b: Candidate): number => {
    if (typeof a.weight === "number") return a.weight - (b.weight as number);
    const heads = compareBytes(a.weight, b.weight as Uint8Array);
    return heads !== 0 || a.weight.length < headBytes
      ? heads
      : compareBytes(readValue(a, read).slice(), readValue(b, read));
  };
  return descending ? (a, b) => ascending(b, a) : ascending;
}

function readValue(revision: Revision, read: (revision: Revision) => Uint8Array): Uint8Array {
  return KeyValue.decode(read(revision)).value;
}
