/**
 * The invariants of every write to the witness's record. They are asserted before the write, so a bug stops a
 * member without corrupting the record.
 */
import { decodeWitnessRecord, type WitnessRecord } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import type { RecordStep } from "./witness-record.ts";

/** Wraps `step` so that it throws an `AssertionError` if the record that it would write breaks an invariant. */
export function checkedStep(step: RecordStep, memberId: bigint): RecordStep {
  return (payload) => {
    const next = step(payload);
    if (next === undefined) return undefined;

    const before = decodeWitnessRecord(payload);
    const after = decodeWitnessRecord(next);
    assert(before !== undefined, "a witness record that cannot be decoded is never replaced");
    assert(after !== undefined, "a new witness record can be decoded");
    assert(after.writer === memberId, "a member writes the witness record only in its own name");
    assert(isLater(after, before), "the epoch, term and sequence of the witness record only grow");

    const isSameTerm = after.epoch === before.epoch && after.term === before.term;
    assert(!isSameTerm || after.writer === before.writer, "the witness record has one writer per term");
    return next;
  };
}

function isLater(one: WitnessRecord, other: WitnessRecord): boolean {
  return (one.epoch - other.epoch || one.term - other.term || one.sequence - other.sequence) > 0;
}
