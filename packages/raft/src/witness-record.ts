// The witness's whole state, and the rules by which it changes (ADR 0030). The witness runs no code: a node that needs
// it applies `stepWitness` to the stored bytes and stores the result by compare-and-swap.
//
// The record is a lock on a casting vote. While it is held, its writer has every committed entry; while it is free, a
// majority has them. Invariant: (epoch, term, sequence) only grows, so a delayed write never undoes a later one.
//
// Layout, big-endian: | version 1 | isHeld | epoch: 8 bytes | term: 8 | sequence: 8 | writer: 8 |. A new record has no
// bytes.

import { noNode } from "./types.ts";

/** The decoded state of the witness. */
export interface WitnessRecord {
  /**
   * The writer's witness epoch: the index of the log entry from which the witness counts in the quorums of the writer's
   * set of voters.
   */
  readonly epoch: number;
  readonly term: number;
  /** The writer's request counter, which orders the writes within one term. */
  readonly sequence: number;
  readonly writer: bigint;
  /** Whether the writer may have committed entries that only half of the voters have. */
  readonly isHeld: boolean;
}

/** A request to the witness. `preVote` only reads; a candidate sends `vote`, and a leader `hold` and `release`. */
export interface WitnessRequest {
  readonly type: "preVote" | "vote" | "hold" | "release";
  readonly from: bigint;
  readonly epoch: number;
  readonly term: number;
  readonly sequence: number;
  /** The voters that voted for the candidate, itself included; empty for a leader. */
  readonly supporters: readonly bigint[];
}

const version = 1;
const recordBytes = 34;
/**
 * The epoch of a fenced record. No log reaches this index, so every version of etcd-ts refuses all requests to such a
 * record.
 */
const fencedEpoch = Number.MAX_SAFE_INTEGER;

/** Returns the record in a payload, or undefined if the payload is corrupt or has an unknown version. */
export function decodeWitnessRecord(payload: Uint8Array): WitnessRecord | undefined {
  if (payload.length === 0) return { epoch: 0, term: 0, sequence: 0, writer: noNode, isHeld: false };
  if (payload.length !== recordBytes || payload[0] !== version || payload[1]! > 1) return undefined;
  const view = new DataView(payload.buffer, payload.byteOffset, recordBytes);
  const numberAt = (offset: number) => Number(view.getBigUint64(offset));
  const counters = { epoch: numberAt(2), term: numberAt(10), sequence: numberAt(18) };
  if (!Object.values(counters).every(Number.isSafeInteger)) return undefined;
  return { ...counters, writer: view.getBigUint64(26), isHeld: payload[1] === 1 };
}

/**
 * Applies a request to the witness's stored payload. Returns the new payload to store, or undefined if nothing is to be
 * written. Throws if the stored payload is corrupt.
 */
export function stepWitness(payload: Uint8Array, request: WitnessRequest): Uint8Array | undefined {
  const record = decodeWitnessRecord(payload);
  if (record === undefined) throw new Error("the witness record is corrupt, or a later release wrote it");
  if (request.type === "preVote" || !permits(record, request)) return undefined;
  return encode({ ...request, writer: request.from, isHeld: request.type !== "release" });
}

/** The node from which a forced quorum recovery continues, and the witness epoch at the end of that node's log. */
export type Survivor = Pick<WitnessRequest, "from" | "epoch">;

/**
 * Returns whether a forced quorum recovery has fenced the record. The `writer` of a fenced record is the surviving
 * member.
 */
export function isFenced(record: WitnessRecord): boolean {
  return record.epoch === fencedEpoch;
}

/**
 * Returns whether the record shows that the witness may have helped to commit entries that neither the surviving member
 * nor a majority has.
 */
export function mayLackCommits(record: WitnessRecord, { from, epoch }: Survivor): boolean {
  if (isFenced(record)) return record.writer !== from || record.isHeld;
  if (record.epoch !== epoch) return record.epoch > epoch;
  return record.isHeld && record.writer !== from;
}

/**
 * Returns a fenced copy of the record, which refuses all later requests. `mayLackCommits` gives `mayLack` for the
 * fenced record, so a recovery can be repeated. `nonce` makes the fence differ from one that another copy of the
 * survivor writes.
 */
export function fenceWitness(
  record: WitnessRecord,
  { from, mayLack, nonce }: { readonly from: bigint; readonly mayLack: boolean; readonly nonce: number },
): Uint8Array {
  return encode({ term: record.term, epoch: fencedEpoch, sequence: nonce, writer: from, isHeld: mayLack });
}

function encode(record: WitnessRecord): Uint8Array {
  const next = new Uint8Array(recordBytes);
  const view = new DataView(next.buffer);
  next[0] = version;
  next[1] = Number(record.isHeld);
  view.setBigUint64(2, BigInt(record.epoch));
  view.setBigUint64(10, BigInt(record.term));
  view.setBigUint64(18, BigInt(record.sequence));
  view.setBigUint64(26, record.writer);
  return next;
}

/** Returns whether a request was granted, given the record that is stored after `stepWitness` has handled it. */
export function isGranted(record: WitnessRecord, request: WitnessRequest): boolean {
  if (request.type === "preVote") return permits(record, request);
  const { epoch, term, sequence, from } = request;
  return record.epoch === epoch && record.term === term && record.sequence === sequence && record.writer === from;
}

function permits(record: WitnessRecord, request: WitnessRequest): boolean {
  // Any request of a newer epoch is permitted. An epoch starts with an entry that a majority has, so no node holds the
  // witness yet.
  if (request.epoch !== record.epoch) return request.epoch > record.epoch;
  if (request.term === record.term) return request.from === record.writer && request.sequence > record.sequence;
  if (request.term < record.term) return false;
  // A leader already has every committed entry. A candidate has them all if the node that holds the witness voted for
  // it.
  const isLeader = request.type === "hold" || request.type === "release";
  return isLeader || !record.isHeld || request.supporters.includes(record.writer);
}
