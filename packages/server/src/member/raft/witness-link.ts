/**
 * Connects the Raft core to the witness (ADR 0030): runs its requests against the stored record, and proposes changes
 * of the replicated setting. The function that reads and writes the record is supplied through `connect`.
 */

import { type ConfChange, type Message, stepWitness, type WitnessRequest, type WitnessRole } from "@etcd-ts/raft";
import { asError } from "../../lib/as-error.ts";
import type { Clock, Logger, Timer } from "../../ports/index.ts";
import {
  formatId,
  type Membership,
  type OldWitnessChange,
  oldWitnessConfChange,
  type WitnessSetting,
  witnessConfChange,
} from "../../state/membership/index.ts";
import type { RaftControl } from "./raft-control.ts";

/**
 * Number of election timeouts after which a witness request counts as failed, unless `timeoutMsMin` is longer. The
 * request may still take effect, which is safe.
 */
const requestTimeouts = 3;

/**
 * Reads the payload of the witness record, runs `step` on it, and stores the result by compare-and-swap. On a conflict
 * it starts over. Resolves with the stored payload, or with the payload that was read if `step` returned undefined.
 * Rejects on any failure. Calls may overlap.
 */
export type UpdateWitness = (
  setting: WitnessSetting,
  step: (payload: Uint8Array) => Uint8Array | undefined,
) => Promise<Uint8Array>;

/** Dependencies of `WitnessLink`: the Raft core, the replicated setting, and a way to propose membership changes. */
export interface WitnessLinkParts {
  readonly raft: RaftControl;
  readonly membership: Membership;
  readonly clock: Clock;
  readonly log: Logger;
  readonly electionMs: number;
  isLeader(): boolean;
  /** Proposes the change and waits until it is applied or fails. */
  configure(change: Omit<ConfChange, "id">): Promise<unknown>;
}

/** A member's view of its cluster's witness. */
export class WitnessLink {
  /** Returns whether a peer's message may be passed to the Raft core. It is consulted only while a witness is set. */
  admits: (message: Message) => boolean = () => true;
  readonly #parts: WitnessLinkParts;
  readonly #timeouts = new Set<Timer>();
  #update: UpdateWitness | undefined;
  #timeoutMsMin = 0;
  #isResuming = false;
  #isFailing = false;
  #loggedRole: WitnessRole = "none";

  constructor(parts: WitnessLinkParts) {
    this.#parts = parts;
    parts.raft.onWitnessRequest((request) => this.#send(request));
  }

  /** The cluster's witness setting, as of this member's applied index. */
  get setting(): WitnessSetting | undefined {
    return this.#parts.membership.witness;
  }

  /** Whether the cluster has, or has had, a witness. */
  get wasEverSet(): boolean {
    return this.#parts.membership.hadWitness;
  }

  /**
   * The log index since which the witness counts in quorums. It is 0 with an odd voter count, and briefly after the
   * voters change.
   */
  get epoch(): number {
    return this.#parts.membership.witness?.epoch ?? 0;
  }

  /**
   * This member's role toward the witness; `none` unless it is the leader. The cluster survives the loss of either half
   * of the voters only while the role is `released`.
   */
  get role(): WitnessRole {
    return this.#parts.raft.witnessRole;
  }

  /** Returns the messages that Raft may receive. */
  filter(messages: readonly Message[]): readonly Message[] {
    return this.setting === undefined ? messages : messages.filter(this.admits);
  }

  /**
   * Sets the function that updates the witness record, and its minimum timeout. Every witness request fails until this
   * is called.
   */
  connect(update: UpdateWitness, { timeoutMsMin = 0 } = {}): void {
    this.#update = update;
    this.#timeoutMsMin = timeoutMsMin;
  }

  /** On the leader, prepares for a follower's shutdown: see `RawNode.announceDeparture`. */
  announceDeparture(id: bigint): boolean {
    return this.#parts.raft.announceDeparture(id);
  }

  /**
   * Sets or replaces the witness, whose record must already exist. With `onlyFirst`, does nothing if a witness was ever
   * set. The change times out unless a majority of the voters is available.
   */
  set({ id, url }: WitnessSetting, { onlyFirst = false } = {}): Promise<Error | undefined> {
    return this.#propose(witnessConfChange({ type: "set", id, url, onlyFirst }));
  }

  /** Removes the witness, if there is one. It needs a majority of the voters, and otherwise times out. */
  remove(): Promise<Error | undefined> {
    return this.#propose(witnessConfChange({ type: "remove" }));
  }

  /**
   * Changes the witnesses that quorum recoveries have fenced. It needs a majority of the voters, and otherwise times
   * out.
   */
  changeOld(change: OldWitnessChange): Promise<Error | undefined> {
    return this.#propose(oldWitnessConfChange(change));
  }

  /**
   * Logs changes of this member's witness role. On the leader, starts a new witness epoch when the number of voters has
   * become even.
   */
  tick(): void {
    const { membership, isLeader } = this.#parts;
    if (membership.witness === undefined) return;
    this.#logRole();
    if (this.epoch !== 0 || this.#isResuming || !isLeader() || membership.voters.length % 2 !== 0) return;
    this.#isResuming = true;
    void this.#propose(witnessConfChange({ type: "resume" })).then(() => {
      this.#isResuming = false;
    });
  }

  /** Cancels the timeouts of requests in flight. */
  stop(): void {
    for (const timeout of this.#timeouts) timeout.cancel();
    this.#timeouts.clear();
  }

  async #propose(change: Omit<ConfChange, "id">): Promise<Error | undefined> {
    const outcome = await this.#parts.configure(change);
    return outcome instanceof Error ? outcome : undefined;
  }

  #send(request: WitnessRequest): void {
    const { raft, membership, clock, electionMs } = this.#parts;
    const { witness } = membership;
    // Skip a request of another epoch: the Raft core has already dropped it, and it may belong to another witness.
    if (witness?.epoch !== request.epoch) return;
    const finish = (outcome: Uint8Array | Error) => {
      if (!this.#timeouts.delete(timeout)) return;
      timeout.cancel();
      this.#logOutcome(request, outcome);
      raft.reportWitness(request, outcome instanceof Error ? undefined : outcome);
    };
    const timeoutMs = Math.max(requestTimeouts * electionMs, this.#timeoutMsMin);
    const timeout = clock.setTimer(timeoutMs, () => finish(new Error("the request timed out")));
    this.#timeouts.add(timeout);
    const update = this.#update ?? (() => Promise.reject(new Error("this member has no client for the witness")));
    update(witness, (payload) => stepWitness(payload, request)).then(finish, (error) => finish(asError(error)));
  }

  /** Logs a failed request, unless the previous request failed too. */
  #logOutcome({ type }: WitnessRequest, outcome: Uint8Array | Error): void {
    if (outcome instanceof Error && !this.#isFailing)
      this.#parts.log.warn("request to the witness failed; retrying", { request: type, error: outcome.message });
    this.#isFailing = outcome instanceof Error;
  }

  #logRole(): void {
    const { role, setting } = this;
    if (role === this.#loggedRole) return;
    this.#loggedRole = role;
    const fields = { "witness-id": formatId(setting?.id ?? 0n) };
    if (role === "holding")
      this.#parts.log.warn("degraded: committing with the witness and only half of the voters", fields);
    else if (role === "released")
      this.#parts.log.info("the witness is ready: either half of the voters may fail", fields);
  }
}
