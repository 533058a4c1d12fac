/**
 * Lets a quorum recovery (ADR 0033) find out from the witness whether another member has committed alone, and then
 * fence the witness.
 *
 * Invariants: the fence replaces only the record that was consulted, and only the data directory that wrote a fence
 * takes it for its own.
 */

import {
  decodeWitnessRecord,
  fenceWitness,
  isFenced,
  mayLackCommits,
  type WitnessRecord as State,
} from "@etcd-ts/raft";
import { equalBytes } from "../../lib/bytes.ts";
import type { Member } from "../../member/index.ts";
import { DiskError } from "../../ports/index.ts";
import { type FenceOwner, formatId } from "../../state/membership/index.ts";
import { useLoss } from "./accepted-loss.ts";
import { CloneGuard, readToken, tokenPathIn } from "./clone-guard.ts";
import { fenceText, type MemberFolder, readOwnFences, writeOwnFences } from "./fence-files.ts";
import { objectName, WitnessError, type WitnessPlace } from "./witness-place.ts";
import { WitnessRecord } from "./witness-record.ts";

/**
 * The `sequence` of a fence is its owner's nonce, plus this for each earlier fence of the witness. So no two fences are
 * equal.
 */
export const nonceLimit = 2 ** 32;

/** The findings of `WitnessFence.consult` about the surviving member, on which the recovery runs. */
export interface WitnessEvidence {
  readonly payload: Uint8Array;
  readonly record: State;
  /**
   * Whether the data directory is a clone or was reverted, as shown by a token in the store that the directory does not
   * know.
   */
  readonly isCopy: boolean;
  /** Whether entries may have been committed without a majority of the survivor's voters, and without the survivor. */
  readonly mayLackCommits: boolean;
  /** The ID of the member that may be committing without the survivor. */
  readonly holderId: bigint | undefined;
  /**
   * The ID of the member whose quorum recovery has already fenced the witness, unless that recovery ran on this data
   * directory. It is the survivor's own ID if the recovery ran on another copy of its data.
   */
  readonly rivalId: bigint | undefined;
  /**
   * Whether the old members have gone on in spite of the record's fence. Even the survivor's own fence then counts as a
   * rival's.
   */
  readonly isOverruled: boolean;
}

/** A stopped member's access to its witness. Every method rejects with a `WitnessError` or an `ObjectStoreError`. */
export class WitnessFence {
  readonly #place: WitnessPlace;
  readonly #record: WitnessRecord;
  readonly #guard: CloneGuard;
  readonly #survivor: { readonly from: bigint; readonly epoch: number };
  readonly #folder: MemberFolder;

  /** `epoch` is the witness epoch at the end of the member's Raft log. */
  constructor(place: WitnessPlace, { disk, memberDir, epoch }: MemberFolder & { readonly epoch: number }) {
    this.#place = place;
    this.#record = new WitnessRecord(place);
    this.#guard = new CloneGuard(place, { disk, path: tokenPathIn(memberDir) });
    this.#survivor = { from: place.memberId, epoch };
    this.#folder = { disk, memberDir };
  }

  /** Reads the record and the tokens. Writes nothing. */
  async consult(): Promise<WitnessEvidence> {
    const payload = await this.#record.read();
    const record = decodeRecord(payload);

    const isCopy = await isOutdatedCopy(this.#guard);
    const mayLack = mayLackCommits(record, this.#survivor) || (isCopy && record.isHeld);
    const facts = { payload, record, isCopy, mayLackCommits: mayLack, isOverruled: false };
    const evidence = { ...facts, holderId: undefined, rivalId: undefined };
    if (!isFenced(record)) return mayLack ? { ...evidence, holderId: record.writer } : evidence;

    const wasOverruled = await isOverruled(this.#place, payload);
    const isOwn = !wasOverruled && (await readOwnFences(this.#folder)).includes(fenceText(payload));
    return isOwn ? evidence : { ...evidence, mayLackCommits: true, rivalId: record.writer, isOverruled: wasOverruled };
  }

  /**
   * Returns a member's token, which changes every 10 s while that member runs. It is empty if the member has written
   * none.
   */
  tokenOf(memberId: bigint): Promise<string> {
    return readToken({ ...this.#place, memberId });
  }

  /**
   * Makes the witness refuse every later request. Returns false, and leaves the record alone, if it has changed since
   * `consult`. An earlier fence is replaced, because members may have overruled it.
   */
  async fence(
    { payload, record, rivalId, mayLackCommits: mayLack }: WitnessEvidence,
    { nonce, acceptsLoss }: { nonce: number; acceptsLoss: boolean },
  ): Promise<boolean> {
    // If the response to the fence is lost, the claim is pending, and must not use the accepted loss again.
    if (acceptsLoss && !(await useLoss(this.#place, { nonce, payload }))) return false;

    const fenced = nextFence(record, { survivorId: this.#place.memberId, nonce, mayLack });
    const own = isFenced(record) && rivalId === undefined ? [payload, fenced] : [fenced];

    // A full disk must not leave the witness unfenced. Without the file, only a repetition of this recovery needs
    // --accept-data-loss.
    await writeOwnFences(this.#folder, own.map(fenceText)).catch((error: Error) => {
      if (!(error instanceof DiskError)) throw error;
    });

    return await this.#record.replace(payload, fenced);
  }
}

/** Decodes the payload of a witness record. Throws a `WitnessError` if that fails. */
export function decodeRecord(payload: Uint8Array): State {
  const record = decodeWitnessRecord(payload);
  if (record === undefined) throw new WitnessError("damaged", "its record is corrupt, or a later release wrote it");
  return record;
}

/**
 * Returns the payload with which an owner fences `record`. For `mayLack`, see `fenceWitness`. Throws a `WitnessError`
 * if the record's numbers leave no room for a fence.
 */
export function nextFence(
  record: State,
  { survivorId, nonce, mayLack }: FenceOwner & { readonly mayLack: boolean },
): Uint8Array {
  const payload = fenceWitness(record, { from: survivorId, mayLack, nonce: fenceCount(record) * nonceLimit + nonce });

  const fence = decodeWitnessRecord(payload);
  if (fence === undefined || !isFenced(fence)) throw new WitnessError("damaged", "its record cannot be fenced again");
  return payload;
}

/** Returns how many fences a witness has had, including the one in this record. */
function fenceCount(record: State | undefined): number {
  return record !== undefined && isFenced(record) ? Math.floor(record.sequence / nonceLimit) + 1 : 0;
}

/** Returns whether a fence is one that `nextFence` has made for this owner. */
export function isOwnedBy({ writer, sequence }: State, { survivorId, nonce }: FenceOwner): boolean {
  return writer === survivorId && sequence % nonceLimit === nonce;
}

/** Returns whether the old members go on in spite of `fence`. Rejects if the store fails. */
export async function isOverruled(place: WitnessPlace, fence: Uint8Array): Promise<boolean> {
  const stored = await place.store.read(objectName(place, "overruled"));
  return stored !== undefined && equalBytes(stored.bytes, fence);
}

/**
 * Tells the recovered cluster that owns `fence` that the old members go on in spite of it. Returns false if the record
 * has a later fence by now, or if another member was first. Rejects if the store fails.
 */
export async function announceOverruling(place: WitnessPlace, fence: Uint8Array): Promise<boolean> {
  const { store } = place;
  const name = objectName(place, "overruled");

  // Read the version before the record, so that a delayed write cannot undo the overruling of a later fence.
  const stored = await store.read(name);
  if (!equalBytes(await new WitnessRecord(place).read(), fence)) return false;

  // That read may come from a cache.
  if (stored !== undefined && fenceCount(decodeWitnessRecord(stored.bytes)) > fenceCount(decodeRecord(fence)))
    throw new WitnessError("damaged", "a later fence than that of its record has been overruled");
  return await store.swap(name, { expected: stored?.version, bytes: fence });
}

/** Returns the name of the member whose quorum recovery has written a fence, for the messages of `member`. */
export function survivorName({ memberId, membership }: Member, { writer }: State): string {
  if (writer === memberId) return "a copy of this member's data";
  return `member ${membership.member(writer)?.name || formatId(writer)}`;
}

/**
 * Returns whether the store has a token that this data directory does not know. Rejects if the token cannot be read.
 */
export async function isOutdatedCopy(guard: CloneGuard): Promise<boolean> {
  try {
    await guard.verify();
    return false;
  } catch (error) {
    if (error instanceof WitnessError && error.failure === "cloned") return true;
    throw error;
  }
}
