/**
 * Records a former witness as an old one after a member of release 1.1 has changed it, because that release does not (ADR 0033).
 *
 * Invariant: only a change after the member has first caught up counts. One that it replays at its start may concern a witness that was forgotten since.
 */
import { waitMs } from "../../lib/wait.ts";
import { catchUp, type Member } from "../../member/index.ts";
import type { WitnessSetting } from "../../state/membership/index.ts";
import { changeUnlessDegraded } from "./old-witness-change.ts";
import { absentVoters } from "./witness-peers.ts";

const inquiryMsMax = 2_000;

/** Follows the changes of the witness for one member. It does nothing unless a peer runs release 1.1. */
export class LateRetirement {
  readonly #member: Member;
  #state: "behind" | "catching up" | "current" = "behind";
  /** The witness at the last tick, once the member has caught up. */
  #last: WitnessSetting | undefined;

  constructor(member: Member) {
    this.#member = member;
  }

  tick(): void {
    const { membership, leaderId } = this.#member;
    if (!membership.hadWitness) return;

    if (this.#state === "behind" && leaderId !== 0n && this.#hasOlderPeer()) void this.#catchUp();
    if (this.#state !== "current") return;

    const last = this.#last;
    this.#last = membership.witness;
    if (last !== undefined && last.id !== membership.witness?.id && this.#hasOlderPeer()) void this.#record(last);
  }

  #hasOlderPeer(): boolean {
    const { membership, network } = this.#member;
    return membership.members.some(({ id }) => {
      const release = network.releaseOf(id);
      return release?.isOurs === true && release.acceptsForwards !== true;
    });
  }

  async #catchUp(): Promise<void> {
    this.#state = "catching up";
    const failure = await catchUp(this.#member);
    this.#state = failure === undefined ? "current" : "behind";
    this.#last = this.#member.membership.witness;
  }

  /** Records a former witness, unless the cluster has it. Retries until that works or the member stops. */
  async #record({ id, url }: WitnessSetting): Promise<void> {
    const member = this.#member;
    const { membership, lifetime, ports, options } = member;
    const isRecorded = () => membership.oldWitnesses.some((old) => old.id === id);
    if (isRecorded()) return;

    const retirement = {
      index: member.appliedIndex,
      absentIds: await absentVoters(member, inquiryMsMax),
      wasUnreadable: false,
    };
    const witnesses = [{ id, url, owner: undefined, pending: undefined, retirement }];

    for (; !lifetime.isOver && !isRecorded(); await waitMs(ports.clock, options.electionMs)) {
      if ((await catchUp(member)) !== undefined || isRecorded()) continue;
      if (await changeUnlessDegraded(member, { type: "add", witnesses })) return;
    }
  }
}
