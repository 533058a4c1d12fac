/**
 * Lets a member that runs Go etcd serve right after a snapshot. Before it serves, it proposes its attributes, and waits
 * until it has applied that entry. A snapshot can hold it up in two ways:
 *
 * - If the snapshot covers the entry, the member waits for its whole request timeout.
 * - A snapshot advances its commit index, but not its count of applied entries. Until it has applied another entry, it
 *   refuses every proposal as "too many requests".
 *
 * So the leader follows each such snapshot with an entry: the member's attributes again, or else one without effect.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { PeerNetwork } from "../../ports/index.ts";
import { publisherOf } from "../../state/apply/index.ts";
import type { RaftControl } from "../raft/raft-control.ts";

/** Dependencies of `SnapshotFollowUp`: the peers' releases, and two ways to propose. */
export interface SnapshotFollowUpParts {
  readonly network: Pick<PeerNetwork, "releaseOf">;
  readonly raft: Pick<RaftControl, "step">;
  /** Proposes an entry without effect, and ignores a failure. */
  proposeNoOp(): void;
}

/** Proposes an entry after each snapshot for Go etcd. */
export class SnapshotFollowUp {
  readonly #parts: SnapshotFollowUpParts;
  /** The last proposal that each peer has forwarded to this leader. A member that does not serve yet makes no other. */
  readonly #lastProposals = new Map<bigint, Message>();

  constructor(parts: SnapshotFollowUpParts) {
    this.#parts = parts;
  }

  /** Notes the proposals among messages that are about to reach the Raft core. */
  received(messages: readonly Message[]): void {
    for (const message of messages)
      if (message.type === MessageType.prop) this.#lastProposals.set(message.from, message);
  }

  /** Forgets all proposals, because a member may publish other attributes through the next leader. */
  leaderChanged(): void {
    this.#lastProposals.clear();
  }

  /** Call it when a peer has received a snapshot. */
  snapshotSent(to: bigint): void {
    const { network, raft, proposeNoOp } = this.#parts;
    const last = this.#lastProposals.get(to);
    this.#lastProposals.delete(to);
    if (network.releaseOf(to)?.isOurs === true) return;

    if (last === undefined || !onlyPublishes(last)) return proposeNoOp();

    // Copy the entries, because the Raft core writes their position into them, and the originals are in its log.
    raft.step([{ ...last, entries: last.entries.map((entry) => ({ ...entry })) }]);
  }
}

/** Returns whether a proposal only sets its sender's attributes, so that it is harmless to apply twice. */
function onlyPublishes({ from, entries }: Message): boolean {
  try {
    return entries.length > 0 && entries.every(({ data }) => publisherOf(data) === from);
  } catch {
    return false;
  }
}
