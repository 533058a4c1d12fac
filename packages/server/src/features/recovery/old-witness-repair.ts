/**
 * Restores the old witnesses that some members lack (ADR 0033). Release 1.1 skips their entries, so such a member lacks them after its
 * upgrade too, and so does every member that has received a snapshot from it.
 *
 * Invariant: a witness is proposed again only if two members differ although both have applied every change.
 */
import { catchUp, type Member, type ReportSection, recordAction, type Service } from "../../member/index.ts";
import { decodeOldWitnessChange, type OldWitness, oldWitnessConfChange } from "../../state/membership/index.ts";
import { changeUnlessDegraded } from "../witness/index.ts";

const intervalMs = 30_000;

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

/** The service with which the leader compares the members' old witnesses. It does nothing in a cluster that has never had a witness. */
export class OldWitnessRepair implements Service {
  readonly #member: Member;
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member) {
    this.#member = member;
    member.report.provide(section, () => this.#ownWitnesses());
  }

  tick(): void {
    const member = this.#member;
    const { clock } = member.ports;
    if (!member.isLeader || member.cluster.witness?.wasEverSet !== true || clock.nowMs() < this.#dueMs) return;

    this.#dueMs = Number.POSITIVE_INFINITY;
    void this.#repair().then(() => {
      this.#dueMs = clock.nowMs() + intervalMs;
    });
  }

  async #ownWitnesses(): Promise<readonly OldWitness[] | undefined> {
    return (await catchUp(this.#member)) === undefined ? this.#member.membership.oldWitnesses : undefined;
  }

  /** Proposes the old witnesses that only some of the responding members have. */
  async #repair(): Promise<void> {
    const member = this.#member;
    const { membership, memberId, cluster } = member;
    const own = membership.oldWitnesses;

    const peers = membership.members.filter(({ id }) => id !== memberId && cluster.connectionOf(id).isConnected);
    const results = await Promise.all(peers.map(({ id }) => member.reportOf(id, section)));
    const lists = [...results.flatMap(({ value }) => (value === undefined ? [] : [value])), own];

    // The leader's list is the last, so its version of a witness wins.
    const all = new Map(lists.flat().map((one) => [one.id, one]));
    const witnesses = [...all.values()].filter(({ id }) => lists.some((list) => list.every((one) => one.id !== id)));

    // A change in the meantime replaces the list, and explains any difference.
    if (witnesses.length === 0 || (await this.#ownWitnesses()) !== own) return;
    if (await changeUnlessDegraded(member, { type: "add", witnesses }))
      recordAction(member, { action: "share-old-witness", reason: "an earlier release had skipped its record" });
  }
}
