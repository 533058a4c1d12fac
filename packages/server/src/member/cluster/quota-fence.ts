/**
 * Keeps members that cannot enforce quotas (Go etcd, earlier releases) from diverging: they would apply the writes that a quota
 * rejects. While any quota or rate limit exists, their Raft messages are dropped, so they neither lead this member nor count
 * toward its quorum. Once the last one is deleted, they catch up by a snapshot, because they cannot replay the log of that time.
 */
import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { formatId } from "../../membership/index.ts";
import type { Clock, Logger, PeerNetwork } from "../../ports/index.ts";
import type { QuotaStore } from "../../quota/index.ts";

/** Dependencies of `QuotaFence`: this member's state, the peers' releases and the snapshot sender. */
export interface QuotaFenceParts {
  readonly member: {
    readonly memberId: bigint;
    readonly term: number;
    readonly isLeader: boolean;
    readonly quotas: Pick<QuotaStore, "isEmpty">;
  };
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly snapshots: { isSendingTo(id: bigint): boolean; send(message: Message): void };
  readonly clock: Pick<Clock, "nowMs">;
  readonly log: Logger;
}

const warningIntervalMs = 60_000;
const snapshotIntervalMs = 10_000;

/** Drops Raft messages from members that cannot enforce quotas, while any quota or rate limit exists. */
export class QuotaFence {
  readonly #parts: QuotaFenceParts;
  #warnedMs = Number.NEGATIVE_INFINITY;
  /** The last time that a snapshot transfer was started or seen in progress, by peer ID. */
  readonly #sendingMs = new Map<bigint, number>();

  constructor(parts: QuotaFenceParts) {
    this.#parts = parts;
  }

  /** Returns the messages that may reach the Raft core. */
  filter(messages: readonly Message[]): readonly Message[] {
    if (this.#parts.member.quotas.isEmpty) return messages;
    const fenced = messages.find(({ from }) => this.#lacksQuotas(from));
    if (fenced === undefined) return messages;
    // A peer whose release is not known yet is identified as soon as it has a stream.
    if (this.#parts.network.releaseOf(fenced.from) !== undefined) this.#warn(fenced.from);
    return messages.filter(({ from }) => !this.#lacksQuotas(from));
  }

  /** Sends a snapshot to a peer whose replication has paused before a quota entry, provided that no quota or rate limit is left. */
  paused(to: bigint): void {
    const { member, snapshots, clock } = this.#parts;
    if (!member.isLeader || !member.quotas.isEmpty) return;
    const isSending = snapshots.isSendingTo(to);
    // The peer needs time to install the last one.
    if (!isSending && clock.nowMs() - (this.#sendingMs.get(to) ?? Number.NEGATIVE_INFINITY) < snapshotIntervalMs)
      return;
    this.#sendingMs.set(to, clock.nowMs());
    if (!isSending) snapshots.send({ ...newMessage(MessageType.snap, to), from: member.memberId, term: member.term });
  }

  #lacksQuotas(id: bigint): boolean {
    return this.#parts.network.releaseOf(id)?.extensions?.includes("quota") !== true;
  }

  #warn(id: bigint): void {
    const { clock, log } = this.#parts;
    if (clock.nowMs() - this.#warnedMs < warningIntervalMs) return;
    this.#warnedMs = clock.nowMs();
    log.warn("ignoring a member whose release cannot enforce quotas and rate limits", {
      "remote-peer-id": formatId(id),
      advice: "run this release on that member, or delete all quotas and rate limits",
    });
  }
}
