/**
 * Restores the old witnesses that some members lack (ADR 0033). Release 1.1 skips their entries, so such a member lacks
 * them after its upgrade too, and so does a new member that has received a snapshot from it.
 *
 * Invariant: a witness is proposed again only if two members differ although both have applied every change.
 */
import { catchUp, type Member, type ReportSection, recordAction, type Service } from "../../member/index.ts";
import { decodeOldWitnessChange, type OldWitness, oldWitnessConfChange } from "../../state/membership/index.ts";
import { changeUnlessDegraded } from "../witness/index.ts";

const intervalMs = 30_000;
const retryMsMin = 2_000;

/** A member's old witnesses after a linearizable read; undefined if that read has failed. */
const section: ReportSection<readonly OldWitness[] | undefined> = {
  name: "old-witnesses",
  codec: {
    encode: (witnesses) => (witnesses ? oldWitnessConfChange({ type: "add", witnesses }).context : new Uint8Array(0)),
    decode(bytes) {
      const change = decodeOldWitnessChange(bytes);
      return change?.type === "add" ? change.witnesses : undefined;
    },
  },
};

/**
 * The service with which the leader compares the members' old witnesses. It does nothing in a cluster that has never
 * had a witness.
 */
export class OldWitnessRepair implements Service {
  readonly #member: Member;
  #dueMs = Number.NEGATIVE_INFINITY;
  #retryMs = retryMsMin;
  #isComparing = false;
  /** The term and the peers of the last comparison. */
  #compared = "";

  constructor(member: Member) {
    this.#member = member;
    member.report.provide(section, () => this.#ownWitnesses());
  }

  /** Compares periodically, and at once after an election or a peer's connection, because an upgrade causes either. */
  tick(): void {
    const { isLeader, term, memberId, membership, cluster, ports } = this.#member;
    const { clock } = ports;
    if (!isLeader || cluster.witness?.wasEverSet !== true || this.#isComparing) return;

    const peerIds = membership.members
      .map(({ id }) => id)
      .filter((id) => id !== memberId && cluster.connectionOf(id).isConnected);
    const subject = [term, ...peerIds].join();
    if (subject === this.#compared && clock.nowMs() < this.#dueMs) return;

    this.#compared = subject;
    this.#isComparing = true;
    void this.#repair(peerIds).then((isComplete) => {
      this.#isComparing = false;
      this.#dueMs = clock.nowMs() + (isComplete ? intervalMs : this.#retryMs);
      this.#retryMs = isComplete ? retryMsMin : Math.min(2 * this.#retryMs, intervalMs);
    });
  }

  async #ownWitnesses(): Promise<readonly OldWitness[] | undefined> {
    return (await catchUp(this.#member)) === undefined ? this.#member.membership.oldWitnesses : undefined;
  }

  /**
   * Proposes the old witnesses that only some of the responding members have. Resolves with false if it should be
   * repeated soon.
   */
  async #repair(peerIds: readonly bigint[]): Promise<boolean> {
    const member = this.#member;
    const own = member.membership.oldWitnesses;

    const results = await Promise.all(peerIds.map((id) => member.reportOf(id, section)));
    const haveResponded = results.every(({ state }) => state !== "failed");
    const lists = [...results.flatMap(({ value }) => (value === undefined ? [] : [value])), own];

    // The leader's list is the last, so its version of a witness wins.
    const all = new Map(lists.flat().map((one) => [one.id, one]));
    const witnesses = [...all.values()].filter(({ id }) => lists.some((list) => list.every((one) => one.id !== id)));

    if (witnesses.length === 0) return haveResponded;

    // A change in the meantime replaces the list, and explains any difference.
    if ((await this.#ownWitnesses()) !== own) return false;
    if (!(await changeUnlessDegraded(member, { type: "add", witnesses }))) return false;

    recordAction(member, { action: "share-old-witness", reason: "an earlier release had skipped its record" });
    return haveResponded;
  }
}
