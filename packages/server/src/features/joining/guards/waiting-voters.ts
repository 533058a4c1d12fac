/**
 * Finds the voters that wait as `reverted` while a member starts. They send no Raft traffic, so `LogGuard` would not
 * learn that one of them has the newest copy, and the others would elect a leader before it has gone on.
 */

import type { Member } from "../../../member/index.ts";
import type { PeerClient } from "../../../ports/index.ts";
import { formatId } from "../../../state/membership/index.ts";
import { areCompatible, type DataCopy } from "../copies/data-copy.ts";
import type { Position } from "../copies/log-summary.ts";
import { surveyPeers } from "../peers/survey.ts";

/** How many election timeouts after its start a member holds elections back for such a voter. */
const patienceTimeouts = 10;
const pauseMs = 200;

/** The client for status requests, and the member's own data as it is now. */
export interface WaitingVoterParts {
  readonly client: PeerClient;
  ownCopy(): DataCopy | undefined;
}

/** Asks the voters that are not connected for their logs, from a member's start until its first leader. */
export class WaitingVoters {
  readonly #member: Member;
  readonly #parts: WaitingVoterParts;
  /** The ends of the logs of the voters that have been seen waiting with this member's history. */
  readonly #ends = new Map<bigint, Position>();
  /** When each voter is asked next; infinite while a request is in flight. */
  readonly #dueMs = new Map<bigint, number>();
  #untilMs: number;

  constructor(member: Member, parts: WaitingVoterParts) {
    this.#member = member;
    this.#parts = parts;
    this.#untilMs = member.ports.clock.nowMs() + patienceTimeouts * member.options.electionMs;
    member.events.ticked.subscribe(() => this.#tick());
  }

  /** The ends of the logs of the voters that are expected to connect soon. */
  get ends(): Position[] {
    if (this.#member.ports.clock.nowMs() >= this.#untilMs) return [];
    return [...this.#ends].flatMap(([id, end]) => (this.#isConnected(id) ? [] : end));
  }

  #tick(): void {
    const { leaderId, memberId, membership, ports } = this.#member;
    const nowMs = ports.clock.nowMs();
    if (leaderId !== 0n) this.#untilMs = Math.min(this.#untilMs, nowMs);
    if (nowMs >= this.#untilMs) return;

    for (const { id, peerUrls } of membership.voters) {
      const isDue = nowMs >= (this.#dueMs.get(id) ?? 0) && !this.#ends.has(id);
      if (isDue && id !== memberId && !this.#isConnected(id) && peerUrls[0] !== undefined)
        void this.#ask(id, peerUrls[0]);
    }
  }

  async #ask(id: bigint, url: string): Promise<void> {
    this.#dueMs.set(id, Number.POSITIVE_INFINITY);
    const [{ status } = {}] = await surveyPeers(this.#parts.client, [url], { wantsCopy: true, isDirect: true });
    if (this.#member.lifetime.isOver) return;
    this.#dueMs.set(id, this.#member.ports.clock.nowMs() + pauseMs);

    const theirs = status?.waiting?.code === "reverted" ? status.copy : undefined;
    const own = this.#parts.ownCopy();
    if (theirs?.memberId === formatId(id) && own !== undefined && areCompatible(own, theirs))
      this.#ends.set(id, theirs.log.end);
  }

  #isConnected(id: bigint): boolean {
    return this.#member.cluster.connectionOf(id).isConnected;
  }
}
