/**
 * Lets a removed member finish the requests that it has accepted. The Raft core stops replicating to a member when it
 * applies the removal, so that member would learn neither the outcome of its forwarded writes nor, at times, that its
 * removal is committed. For `departureMs`, the leader therefore still accepts its writes and reads, and sends it the
 * committed entries.
 *
 * Invariant: a departing member has no influence on elections or commits, because its votes and acknowledgements are
 * dropped. Nothing is retransmitted: a member that misses an append fails its requests instead (`member-cluster.ts`).
 */
import { type BasicStatus, type MemoryStorage, type Message, MessageType, newMessage, Role } from "@etcd-ts/raft";
import { type Clock, forwardTypes, type PeerNetwork, type Timer } from "../../ports/index.ts";
import type { MemberEvents } from "../member-events.ts";

/**
 * The time from a member's removal to its shutdown, in which it finishes its requests and its peers learn of the
 * removal.
 */
export const departureMs = 1_000;
const appendBytesMax = 512 * 1024;
const requestTypes: ReadonlySet<number> = new Set([
  forwardTypes.forward,
  forwardTypes.forwardWithIds,
  forwardTypes.query,
  MessageType.readIndex,
]);

/** Dependencies of `Departures`: this member's Raft log and status, and the peer network. */
export interface DeparturesParts {
  readonly clock: Pick<Clock, "setTimer">;
  readonly network: Pick<PeerNetwork, "send" | "activeSinceMs" | "removePeer">;
  readonly raftLog: Pick<MemoryStorage, "entries" | "term" | "lastIndex">;
  readonly raft: { basicStatus(): BasicStatus };
}

interface Departure {
  /** The term in which this member, as the leader, applied the removal. */
  readonly term: number;
  readonly timer: Timer;
  /**
   * The index that the next append follows. It is never below the member's commit index, or the member would ignore the
   * append.
   */
  sentIndex: number;
  hasSent: boolean;
}

/** Disconnects removed members, on the leader only after `departureMs`. */
export class Departures {
  readonly #parts: DeparturesParts;
  readonly #departures = new Map<bigint, Departure>();

  constructor(parts: DeparturesParts, events: MemberEvents) {
    this.#parts = parts;
    events.entriesApplied.subscribe(() => this.#replicate());
    events.ticked.subscribe(() => this.#replicate());
  }

  /**
   * Disconnects a member whose removal was just applied, or begins its departure if this member leads and is connected
   * to it.
   */
  removed(id: bigint): void {
    const { clock, network, raft } = this.#parts;
    const { role, term, commit } = raft.basicStatus();
    if (role !== Role.leader || network.activeSinceMs(id) === undefined) return network.removePeer(id);

    const timer = clock.setTimer(departureMs, () => {
      this.#departures.delete(id);
      network.removePeer(id);
    });
    this.#departures.set(id, { term, timer, sentIndex: commit, hasSent: false });
  }

  /** Returns whether a member is removed but still served. */
  has(id: bigint): boolean {
    return this.#departures.size > 0 && this.#departures.has(id);
  }

  /** Returns whether a message from a departing member may reach the Raft core. */
  admits({ type }: Message): boolean {
    return requestTypes.has(type);
  }

  /** Sends the newly committed entries to the departing members. */
  #replicate(): void {
    if (this.#departures.size === 0) return;

    const status = this.#parts.raft.basicStatus();
    for (const [id, departure] of this.#departures) {
      if (status.role === Role.leader && status.term === departure.term) this.#sendCommitted(id, departure, status);
    }
  }

  /** Cancels the timers. The network disconnects all peers when it is closed. */
  stop(): void {
    for (const { timer } of this.#departures.values()) timer.cancel();
    this.#departures.clear();
  }

  #sendCommitted(to: bigint, departure: Departure, { id: from, term, commit }: BasicStatus): void {
    const { raftLog, network } = this.#parts;
    // The followers can commit an entry before it is in the leader's own log.
    const lastIndex = Math.min(commit, raftLog.lastIndex());

    // The first append may be empty: it carries the commit index of the removal.
    while (departure.sentIndex < lastIndex || (departure.sentIndex === lastIndex && !departure.hasSent)) {
      const index = departure.sentIndex;
      const logTerm = raftLog.term(index);
      const entries = index === lastIndex ? [] : raftLog.entries(index + 1, lastIndex + 1, appendBytesMax);
      if (typeof logTerm === "string" || typeof entries === "string") return;

      departure.sentIndex += entries.length;
      departure.hasSent = true;
      const append = { from, term, index, logTerm, entries: [...entries], commit: departure.sentIndex };
      network.send({ ...newMessage(MessageType.app, to), ...append });
    }
  }
}
