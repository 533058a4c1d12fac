/**
 * Prevents members of different generations of a cluster from working together (ADR 0033). Each member sends its
 * lineage (its list of generations) to its peers, and compares a peer's lineage with its own before it accepts the
 * peer's traffic or its report of a removal.
 *
 * A quorum recovery removes all other members, so every member that is in the member list afterwards has joined the new
 * generation. Such a member may still report an earlier generation: it is catching up, or it applied the recovery's
 * entry under a release that ignores it.
 */
import { assert } from "../../../lib/assert.ts";
import { generationsOf, hasWritesBeyond, judgeRemoval, type Member, type OwnHistory } from "../../../member/index.ts";
import type { PeerGuard, PeerResponse } from "../../../ports/index.ts";
import {
  addressHash,
  compareLineage,
  formatLineage,
  type Generation,
  generationName,
  generationsBeyond,
  parseLineage,
} from "../../../state/membership/index.ts";
import { leftBehindWait, revertedWait, type WaitRecord } from "../decide/wait-causes.ts";

/** The peer header that carries a member's generations. */
export const generationHeader = "x-etcd-generation";

/** The member's log, and the members whose quorum recoveries an operator has overruled on its data directory. */
interface GuardParts {
  readonly raftLog: OwnHistory["raftLog"];
  readonly overruledIds: readonly bigint[];
  /** Stops the running member, and makes it wait for an operator. */
  beginWait(record: WaitRecord): void;
}

/** The peer guard that compares this member's generations with those of its peers. */
export class GenerationGuard implements PeerGuard {
  readonly #parts: GuardParts;
  /** Set once the member has started. */
  #member: Member | undefined;

  constructor(parts: GuardParts) {
    this.#parts = parts;
  }

  /** Begins to compare the generations of a member that has just started. */
  watch(member: Member): void {
    this.#member = member;
    member.events.superseded.subscribe(this.#parts.beginWait);
  }

  headers(): Readonly<Record<string, string>> {
    return this.#member === undefined ? {} : { [generationHeader]: formatLineage(this.#member.membership.generations) };
  }

  refusal(peerId: bigint, headers: PeerResponse["headers"]): string | undefined {
    const member = this.#member;
    if (member === undefined) return undefined;

    const { membership, options } = member;
    if (
      options.forceNewCluster === true &&
      generationsOf(this.#historyOf(member)).length > membership.generations.length
    )
      return "a quorum recovery is in progress";

    const theirs = parseLineage(headers[generationHeader]);
    if (theirs === undefined) return undefined;
    if (this.#hasOtherSurvivor(member, peerId, theirs)) return "a recovery ran on another copy of a member";

    // Do not refuse a current or removed member. A removed member gets the usual response, from which it learns of this
    // generation.
    if (membership.member(peerId) !== undefined || membership.isRemoved(peerId)) return undefined;

    const relation = compareLineage(theirs, membership.generations);
    return relation === "earlier" || relation === "rival" ? "generation mismatch" : undefined;
  }

  doubtsRemoval(headers: PeerResponse["headers"]): boolean {
    return !this.acceptsRemoval(headers[generationHeader]);
  }

  /**
   * Returns whether to believe a peer's report that this member was removed, given the peer's `lineage` of generations.
   * If the report needs an operator's decision, makes the member wait.
   */
  acceptsRemoval(lineage: string | undefined): boolean {
    // There is no history while the member is still rebuilding its store. Believing the report is then safe: it only
    // fails the start, and the data is kept.
    if (this.#member === undefined) return true;

    const verdict = judgeRemoval(this.#historyOf(this.#member), lineage, this.#parts.overruledIds);
    if (verdict.action === "wait") this.waitForChoice(verdict.reason);
    return verdict.action === "leave";
  }

  /**
   * Stops the running member until an operator has chosen between its history and the one that `evidence` describes.
   */
  waitForChoice(evidence: string): void {
    this.#parts.beginWait(leftBehindWait(evidence));
  }

  /**
   * Returns whether this member or the peer has the ID of a quorum recovery's survivor, but not the copy of the data on
   * which the recovery ran. Raft cannot detect this: both copies have continued the same term, so their different
   * entries have equal indexes and terms.
   */
  #hasOtherSurvivor(member: Member, peerId: bigint, theirs: readonly Generation[]): boolean {
    const { memberId, options } = member;
    const history = this.#historyOf(member);
    const ours = generationsOf(history);
    const missed = generationsBeyond(theirs, ours);
    const own = missed.find(({ survivorId }) => survivorId === memberId);
    if (own === undefined) return generationsBeyond(ours, theirs).some(({ survivorId }) => survivorId === peerId);

    // Make this member wait only if the recovery ran at its own address. A recovery drill on a copy at another address
    // must not stop the original.
    if (own.survivorAddress === addressHash(options.advertisePeerUrls))
      this.#parts.beginWait(otherCopyRecovered(history, missed));
    return true;
  }

  #historyOf({ appliedIndex, membership }: Member): OwnHistory {
    return { raftLog: this.#parts.raftLog, appliedIndex, membership };
  }
}

/**
 * Returns the `WaitRecord` for a data directory that has missed quorum recoveries, one of which ran on another
 * copy of this directory.
 */
function otherCopyRecovered(history: OwnHistory, missed: readonly Generation[]): WaitRecord {
  const [first] = missed;
  assert(first !== undefined, "the generation of the other copy was missed");
  const missedName = generationName(missed);
  const evidence = `a quorum recovery on another copy of this data directory has led to generation ${missedName}`;

  // Ignore the loss that the recovery recorded. The recovery assumed that its own copy had the newest data, so that
  // record says nothing about this copy.
  if (hasWritesBeyond(history, { ...first, loss: "unknown" }))
    return leftBehindWait(`${evidence}, which lacks this copy's client writes after index ${first.commit}`);
  return { ...revertedWait(evidence), mayKeepData: false };
}
