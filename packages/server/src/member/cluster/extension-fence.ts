/**
 * Keeps members that lack an extension (Go etcd, earlier releases) from diverging: they would apply writes that the
 * extension rejects. While such an extension is in use, their Raft messages are dropped, so they neither lead this
 * member nor count toward its quorum. Afterwards they catch up from a snapshot, because they cannot replay the
 * extension's entries.
 */

import { type Message, MessageType, newMessage } from "@etcd-ts/raft";
import { assert } from "../../lib/assert.ts";
import type { Clock, Logger, PeerNetwork } from "../../ports/index.ts";
import type { Extensions } from "../../state/apply/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { LeaderView } from "../replicated-log.ts";

/** Dependencies of `ExtensionFence`: this member's state, the peers' releases and the snapshot sender. */
export interface ExtensionFenceParts {
  readonly memberId: bigint;
  readonly leader: Pick<LeaderView, "isSelf" | "term">;
  readonly extensions: Extensions;
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly snapshots: { isSendingTo(id: bigint): boolean; send(message: Message): void };
  readonly clock: Clock;
  readonly log: Logger;
}

const warningIntervalMs = 60_000;
const snapshotIntervalMs = 10_000;

/** Drops Raft messages from members that do not support an extension, while that extension is in use. */
export class ExtensionFence {
  readonly #parts: ExtensionFenceParts;
  #warnedMs = Number.NEGATIVE_INFINITY;
  /** The last time that a snapshot transfer was started or seen in progress, by peer ID. */
  readonly #sendingMs = new Map<bigint, number>();

  constructor(parts: ExtensionFenceParts) {
    this.#parts = parts;
  }

  /** Returns the messages that may reach the Raft core. */
  filter(messages: readonly Message[]): readonly Message[] {
    const fenced = messages.find(this.#isFenced);
    if (fenced === undefined) return messages;
    // Do not warn about a peer whose release is not known yet: the release becomes known as soon as the peer has a
    // stream.
    if (this.#parts.network.releaseOf(fenced.from) !== undefined) this.#warn(fenced.from);
    return messages.filter((message) => !this.#isFenced(message));
  }

  /**
   * Sends a snapshot to a peer whose replication has paused at an extension entry that the peer cannot apply. Sends
   * nothing while the peer lacks an extension that is still in use.
   */
  paused(to: bigint): void {
    const { memberId, leader, snapshots, clock } = this.#parts;
    if (!leader.isSelf || this.#missingAt(to) !== undefined) return;

    const isSending = snapshots.isSendingTo(to);
    // Give the peer time to install the previous snapshot.
    if (!isSending && clock.nowMs() - (this.#sendingMs.get(to) ?? Number.NEGATIVE_INFINITY) < snapshotIntervalMs)
      return;

    this.#sendingMs.set(to, clock.nowMs());
    if (!isSending) snapshots.send({ ...newMessage(MessageType.snap, to), from: memberId, term: leader.term });
  }

  readonly #isFenced = ({ from }: Message): boolean => this.#missingAt(from) !== undefined;

  /**
   * Returns the `fence` descriptor of an extension that is in use and that the peer is not known to support; undefined
   * if there is none.
   */
  #missingAt(id: bigint) {
    return this.#parts.extensions.fenceAgainst(this.#parts.network.releaseOf(id)?.extensions);
  }

  #warn(id: bigint): void {
    const { clock, log } = this.#parts;
    if (clock.nowMs() - this.#warnedMs < warningIntervalMs) return;
    this.#warnedMs = clock.nowMs();

    const missing = this.#missingAt(id);
    assert(missing !== undefined, "only a member that lacks an extension in use is ignored");
    const { lack, remedy } = missing;
    log.warn(`ignoring a member whose release cannot ${lack}`, {
      "remote-peer-id": formatId(id),
      advice: `run this release on that member, or ${remedy}`,
    });
  }
}
