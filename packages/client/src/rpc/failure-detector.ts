/**
 * Decides whether the member behind one connection completes requests that need a quorum (ADR 0037). It is a pure state
 * machine that counts steps instead of reading a clock, so a stall of this process is never blamed on the member.
 *
 * | state | begins when |
 * | --- | --- |
 * | `good` | a response that needed a quorum arrives |
 * | `suspect` | a call has waited for `probeSteps` without any such response |
 * | `bad` | another member's probe has done better than this member's earlier one, for `graceSteps` |
 *
 * No timeout makes a member bad. During an election or an overload all members are slow, and so no call moves.
 */

/** The time between two calls of `FailureDetector.step`. */
export const stepMs = 250;
const probeSteps = 2;
const compareSteps = 4;
/** After an election, the members complete their probes at slightly different times. */
const graceSteps = 2;
/** From this step on, only every `outageIntervalSteps`th step repeats the probes. */
const outageSteps = 12;
const outageIntervalSteps = 4;

/** The outcome of a probe. `throttled` is a refusal by a rate limit or by load shedding. */
export type ProbeResult = "completed" | "throttled" | "noLeader" | "failed";

/** The action after a step: `probe` the member, `compare` it by probing all members, or `move` its calls. */
export type DetectorAction = "none" | "probe" | "compare" | "move";

/** A member without a leader is better than a frozen one, because it serves serializable reads. */
const ranks = { failed: 0, throttled: 0, noLeader: 1, completed: 2 } as const;

/** The health of one connection. `Member` identifies the other members. */
export class FailureDetector<Member> {
  state: "good" | "suspect" | "bad" = "good";
  /** The other member whose probe has done best since the connection became suspect. */
  best: Member | undefined;
  #quietSteps = 0;
  #behindSteps = 0;
  #ownRank = 0;
  #bestRank = 0;

  /** Whether a step has passed without progress. If not, `reset` would change nothing. */
  get isQuiet(): boolean {
    return this.#quietSteps > 0;
  }

  /** Makes the connection good. Call it for a response that needed a quorum. */
  reset(): void {
    this.state = "good";
    this.best = undefined;
    this.#quietSteps = 0;
    this.#behindSteps = 0;
    this.#ownRank = 0;
    this.#bestRank = 0;
  }

  /** Records the outcome of a probe of the connection's own member. */
  reportOwn(result: ProbeResult): void {
    if (result === "completed" || result === "throttled") this.reset();
    else this.#ownRank = ranks[result];
  }

  /** Records the outcome of a probe of another member. */
  reportOther(member: Member, result: ProbeResult): void {
    if (this.state !== "suspect" || ranks[result] <= this.#bestRank) return;
    this.best = member;
    this.#bestRank = ranks[result];
  }

  /** Advances by one step. `waitedSteps` is the age of the oldest request without a response, or 0 if there is none. */
  step(waitedSteps: number): DetectorAction {
    this.#quietSteps++;
    if (this.state === "good") {
      this.#quietSteps = Math.min(this.#quietSteps, waitedSteps);
      if (this.#quietSteps < probeSteps) return "none";
      this.state = "suspect";
    }

    this.#behindSteps = this.#bestRank > this.#ownRank ? this.#behindSteps + 1 : 0;
    if (this.state === "suspect" && this.#behindSteps > 0) {
      if (this.#behindSteps < graceSteps) return "probe";
      this.state = "bad";
      return "move";
    }

    if (this.#quietSteps > outageSteps && this.#quietSteps % outageIntervalSteps !== 0) return "none";
    const isDue = this.#quietSteps >= compareSteps || this.#ownRank === ranks.noLeader;
    return this.state === "suspect" && isDue ? "compare" : "probe";
  }
}
