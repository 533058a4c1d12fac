/**
 * Prevents members of different generations of a cluster from working together (ADR 0033). Each member sends its lineage (its list
 * of generations) to its peers, and compares a peer's lineage with its own before it accepts the peer's traffic or its report of a
 * removal.
 *
 * A quorum recovery removes all other members, so every member that is in the member list afterwards has joined the new
 * generation. Such a member may still report an earlier generation: it is catching up, or it applied the recovery's entry under a
 * release that ignores it.
 */
import { assert } from "../../lib/assert.ts";
import {
  generationsOf,
  hasWritesBeyond,
  type Identity,
  judgeRemoval,
  type Member,
  type MemberPorts,
  type OwnHistory,
} from "../../member/index.ts";
import type { PeerGuard, PeerResponse } from "../../ports/index.ts";
import {
  addressHash,
  compareLineage,
  formatLineage,
  type Generation,
  generationName,
  generationsBeyond,
  parseLineage,
} from "../../state/membership/index.ts";
import { readSurvivor } from "../recovery/index.ts";
import type { StatusResponse } from "./protocol.ts";
import { QuarantineError } from "./quarantine.ts";
import { respondToSurvivor } from "./recovery-peers.ts";
import { leftBehindQuarantine, type Quarantine, revertedQuarantine } from "./wait-causes.ts";

/** The peer header that carries a member's generations. */
export const generationHeader = "x-etcd-generation";

interface OpenedLog {
  readonly identity: Identity;
  readonly raftLog: OwnHistory["raftLog"];
}

/** The part of a member's history that is in its store. */
export type StoredHistory = Omit<OwnHistory, "raftLog">;

/** The peer guard that compares this member's generations with those of its peers. */
export class GenerationGuard implements PeerGuard {
  /** The members whose quorum recoveries an operator has overruled on this data directory. */
  overruledIds: readonly bigint[] = [];
  /** The member's log; set once its WAL is open. */
  #storage: OpenedLog | undefined;
  /** Set once the member has started. */
  #member: Member | undefined;
  readonly #quarantine: (quarantine: Quarantine) => void;

  /** `quarantine` is a callback that stops the running member and makes it wait for an operator. */
  constructor(quarantine: (quarantine: Quarantine) => void) {
    this.#quarantine = quarantine;
  }

  /** The member's log; undefined until its WAL is open. */
  get raftLog(): OwnHistory["raftLog"] | undefined {
    return this.#storage?.raftLog;
  }

  /**
   * Runs one attempt to start the member. Keeps references to its log and to the started member, from which the guard reads its
   * history.
   */
  async follow<Started extends Member>(
    start: (onLogOpened: (log: OpenedLog) => void) => Promise<Started>,
  ): Promise<Started> {
    try {
      const member = await start((storage) => {
        this.#storage = storage;
      });
      this.#member = member;
      member.events.superseded.subscribe(this.#quarantine);
      return member;
    } catch (error) {
      this.#storage = undefined;
      throw error;
    }
  }

  headers(): Readonly<Record<string, string>> {
    return this.#member === undefined ? {} : { [generationHeader]: formatLineage(this.#member.membership.generations) };
  }

  refusal(peerId: bigint, headers: PeerResponse["headers"]): string | undefined {
    const member = this.#member;
    const history = this.#history();
    if (member === undefined || history === undefined) return undefined;

    const { membership, options } = member;
    if (options.forceNewCluster === true && generationsOf(history).length > membership.generations.length)
      return "a quorum recovery is in progress";

    const theirs = parseLineage(headers[generationHeader]);
    if (theirs === undefined) return undefined;
    if (this.#hasOtherSurvivor(member, { history, peerId, theirs }))
      return "a recovery ran on another copy of a member";

    // Do not refuse a current or removed member. A removed member gets the usual response, from which it learns of this generation.
    if (membership.member(peerId) !== undefined || membership.isRemoved(peerId)) return undefined;

    const relation = compareLineage(theirs, membership.generations);
    return relation === "earlier" || relation === "rival" ? "generation mismatch" : undefined;
  }

  doubtsRemoval(headers: PeerResponse["headers"]): boolean {
    return !this.acceptsRemoval(headers[generationHeader]);
  }

  /**
   * Returns whether to believe a peer's report that this member was removed, given the peer's `lineage` of generations. If the
   * report needs an operator's decision, quarantines the member.
   */
  acceptsRemoval(lineage: string | undefined): boolean {
    const history = this.#history();
    // There is no history while the member is still rebuilding its store. Believing the report is then safe: it only fails the start,
    // and the data is kept.
    if (history === undefined) return true;

    const verdict = judgeRemoval(history, lineage, this.overruledIds);
    if (verdict.action === "wait") this.waitForChoice(verdict.reason);
    return verdict.action === "leave";
  }

  /** Stops the running member until an operator has chosen between its history and the one that `evidence` describes. */
  waitForChoice(evidence: string): void {
    this.#quarantine(leftBehindQuarantine(evidence));
  }

  /**
   * Returns a peer's response that credibly reports the starting member as removed, if there is one. Throws `QuarantineError` if
   * an operator must decide. If the member's store is already open, pass the history that it holds as `stored`.
   */
  async findRemover(
    responses: readonly StatusResponse[],
    { ports, options }: { readonly ports: MemberPorts; readonly options: Member["options"] },
    stored?: StoredHistory,
  ): Promise<StatusResponse | undefined> {
    const removers = responses.filter(({ status }) => status?.isRequesterRemoved);
    if (removers.length === 0) return undefined;

    assert(this.#storage !== undefined, "the WAL is open when a start checks for its removal");
    const logOnly = { raftLog: this.#storage.raftLog, appliedIndex: 0, membership: { generations: [] } };
    const history = stored ? { ...logOnly, ...stored } : ((await readSurvivor(ports, options))?.history ?? logOnly);

    const verdicts = removers.map(({ status }) => judgeRemoval(history, status!.generation, this.overruledIds));
    for (const verdict of verdicts)
      if (verdict.action === "wait") throw new QuarantineError(leftBehindQuarantine(verdict.reason));
    return removers.find((_, at) => verdicts[at]!.action === "leave");
  }

  /** Responds to a peer that is about to run a quorum recovery: see `recovery-peers.ts`. */
  respond(body: Uint8Array): PeerResponse {
    return respondToSurvivor(
      body,
      this.#storage && { ...this.#storage, appliedIndex: this.#member?.appliedIndex ?? 0 },
    );
  }

  /**
   * Returns whether this member or the peer has the ID of a quorum recovery's survivor, but not the copy of the data on which the
   * recovery ran. Raft cannot detect this: both copies have continued the same term, so their different entries have equal indexes
   * and terms.
   */
  #hasOtherSurvivor(
    { memberId, options }: Member,
    { history, peerId, theirs }: { history: OwnHistory; peerId: bigint; theirs: readonly Generation[] },
  ): boolean {
    const ours = generationsOf(history);
    const missed = generationsBeyond(theirs, ours);
    const own = missed.find(({ survivorId }) => survivorId === memberId);
    if (own === undefined) return generationsBeyond(ours, theirs).some(({ survivorId }) => survivorId === peerId);

    // Quarantine this member only if the recovery ran at its own address. A recovery drill on a copy at another address must not stop
    // the original.
    if (own.survivorAddress === addressHash(options.advertisePeerUrls))
      this.#quarantine(otherCopyRecovered(history, missed));
    return true;
  }

  #history(): OwnHistory | undefined {
    const member = this.#member;
    const storage = this.#storage;
    if (member === undefined || storage === undefined) return undefined;
    return { raftLog: storage.raftLog, appliedIndex: member.appliedIndex, membership: member.membership };
  }
}

/**
 * Returns the `Quarantine` record for a data directory that has missed quorum recoveries, one of which ran on another copy of this
 * directory.
 */
function otherCopyRecovered(history: OwnHistory, missed: readonly Generation[]): Quarantine {
  const [first] = missed;
  assert(first !== undefined, "the generation of the other copy was missed");
  const evidence = `a quorum recovery on another copy of this data directory has led to generation ${generationName(missed)}`;

  // Ignore the loss that the recovery recorded. The recovery assumed that its own copy had the newest data, so that record says
  // nothing about this copy.
  if (hasWritesBeyond(history, { ...first, loss: "unknown" }))
    return leftBehindQuarantine(`${evidence}, which lacks this copy's client writes after index ${first.commit}`);
  return { ...revertedQuarantine(evidence), mayKeepData: false };
}
