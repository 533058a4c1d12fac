/**
 * Pauses a cluster's writes after an operator has chosen its history over that of a cluster which may still run (ADR
 * 0033). That cluster stops only at its next read of the old witness, and the two must not commit at the same time.
 *
 * Invariants: a member is paused while its data directory or its cluster has a takeover, unless a member has seen that
 * through. The data directory forgets a takeover only when the cluster has it, or it is over.
 */

import { doctorpb } from "@etcd-ts/proto";
import { catchUp, type Member, memberPaths, type Service } from "../../member/index.ts";
import type { OldWitness } from "../../state/membership/index.ts";
import { changeUnlessDegraded, type FenceAddress, removeTakeovers, signOfLifeMs } from "../witness/index.ts";
import type { OldWitnesses } from "./old-witnesses.ts";

const retryMs = 1_000;
const reason =
  "a cluster on another timeline may be serving, " +
  `until the old witness has shown for ${signOfLifeMs / 1000} s that it was given up`;

/** The sources from which a member learns of takeovers and their progress. */
interface PauseParts {
  /** The takeovers that the data directory had at the start. */
  readonly takeovers: readonly FenceAddress[];
  readonly oldWitnesses: OldWitnesses;
}

/**
 * One member's part in the pause. A takeover is over when a member has had a leader, and has found the claim, for
 * `signOfLifeMs`.
 */
export class WritePause implements Service {
  readonly #member: Member;
  readonly #oldWitnesses: OldWitnesses;
  /** The takeovers of the data directory that the cluster has yet to record. */
  #own: readonly FenceAddress[];
  #hasFile: boolean;
  /** The takeovers that pause this member, and the old witnesses from which they were derived. */
  #open: readonly FenceAddress[] = [];
  #derivedFrom: readonly OldWitness[] | undefined;
  /** For each takeover that is not recorded as done, the last time at which its claim was unconfirmed. */
  readonly #unconfirmedMs = new Map<string, number>();
  /** The takeovers that this member has seen through. A cluster that depends on its witness cannot record that. */
  readonly #finished = new Set<string>();
  #wasPaused = false;
  #recordsAtMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member, { takeovers, oldWitnesses }: PauseParts) {
    this.#member = member;
    this.#oldWitnesses = oldWitnesses;
    this.#own = takeovers;
    this.#hasFile = takeovers.length > 0;
  }

  get writePause(): string | undefined {
    if (this.#derivedFrom !== this.#member.membership.oldWitnesses) this.#derive();
    return this.#open.length > 0 ? reason : undefined;
  }

  /** The pause as a problem for `doctor`, while it lasts. */
  get problems(): doctorpb.Problem[] {
    const remedy =
      this.#member.leaderId === 0n
        ? "That takes a majority of the members. If there is none, stop this one, " +
          "and run etcdutl recover --keep this --accept-data-loss on it"
        : "Wait, unless no member can use that witness";
    const message = `writes are paused: ${reason}. ${remedy}`;
    return this.writePause === undefined ? [] : [doctorpb.Problem.create({ message })];
  }

  tick(): void {
    const { leaderId, ports } = this.#member;
    if (this.writePause !== undefined) for (const takeover of this.#open) this.#observe(takeover);
    this.#announce();

    if (this.#hasFile && this.#own.length === 0) this.#removeFile();
    const hasNews = this.#own.length > 0 || (this.#finished.size > 0 && this.#unrecordedEnds().length > 0);
    if (hasNews && leaderId !== 0n && ports.clock.nowMs() >= this.#recordsAtMs) void this.#record();
  }

  /** Computes the open takeovers, and drops the data directory's own that the cluster has recorded. */
  #derive(): void {
    const { oldWitnesses } = this.#member.membership;
    const isUnfinished = (takeover: FenceAddress) => !this.#finished.has(keyOf(takeover));
    const isRecorded = ({ id, fence }: FenceAddress) =>
      oldWitnesses.some((one) => one.id === id && one.takeover?.fence === fence);

    this.#own = this.#own.filter((takeover) => isUnfinished(takeover) && !isRecorded(takeover));
    this.#open = [...this.#own, ...takeoversIn(oldWitnesses).filter(isUnfinished)];
    this.#derivedFrom = oldWitnesses;
  }

  /** Finishes a takeover whose claim has been confirmed for long enough. */
  #observe(takeover: FenceAddress): void {
    const { leaderId, ports } = this.#member;
    const nowMs = ports.clock.nowMs();
    const key = keyOf(takeover);

    const state = leaderId === 0n ? "unconfirmed" : this.#oldWitnesses.confirmationOf(takeover.id);
    const sinceMs = state === "unconfirmed" ? nowMs : (this.#unconfirmedMs.get(key) ?? nowMs);
    this.#unconfirmedMs.set(key, sinceMs);

    // A read that hangs may mean that the other cluster cannot read the witness either.
    if (nowMs < sinceMs + signOfLifeMs || state === "reading") return;
    this.#finished.add(key);
    this.#derive();
  }

  #announce(): void {
    const { ports, events } = this.#member;
    const isPaused = this.writePause !== undefined;
    if (isPaused === this.#wasPaused) return;

    this.#wasPaused = isPaused;
    if (isPaused) ports.log.warn("writes are paused", { reason });
    else ports.log.info("writes have resumed");
    events.writePauseChanged.emit();
  }

  #removeFile(): void {
    const { ports, options } = this.#member;
    this.#hasFile = false;

    removeTakeovers({ disk: ports.disk, memberDir: memberPaths(options).member }).catch((error: Error) =>
      ports.log.warn("failed to remove member/witness-takeover", { error: error.message }),
    );
  }

  /** Returns the takeovers that this member has finished, but that still pause the others. */
  #unrecordedEnds(): FenceAddress[] {
    return takeoversIn(this.#member.membership.oldWitnesses).filter((one) => this.#finished.has(keyOf(one)));
  }

  /** Proposes the beginning of the data directory's takeovers, and the end of the finished ones. */
  async #record(): Promise<void> {
    const member = this.#member;
    const { membership, ports } = member;
    this.#recordsAtMs = Number.POSITIVE_INFINITY;

    if ((await catchUp(member)) === undefined) {
      // The witness may have been forgotten. The current one is about to become an old one, with its takeover.
      const isOld = ({ id }: FenceAddress) => membership.oldWitnesses.some((one) => one.id === id);
      this.#own = this.#own.filter((one) => isOld(one) || one.id === membership.witness?.id);
      this.#derive();

      const propose = ({ id, fence }: FenceAddress, isDone: boolean) =>
        changeUnlessDegraded(member, { type: "takeover", id, takeover: { fence, isDone } });
      for (const takeover of this.#own.filter(isOld)) await propose(takeover, false);
      for (const takeover of this.#unrecordedEnds()) await propose(takeover, true);
    }

    this.#recordsAtMs = ports.clock.nowMs() + retryMs;
  }
}

/** Returns the takeovers that a cluster has recorded as begun, but not as done. */
function takeoversIn(witnesses: readonly OldWitness[]): FenceAddress[] {
  return witnesses.flatMap(({ id, takeover }) => (takeover?.isDone === false ? { id, fence: takeover.fence } : []));
}

function keyOf({ id, fence }: FenceAddress): string {
  return `${id} ${fence}`;
}
