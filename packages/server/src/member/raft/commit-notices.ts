/**
 * Delays append messages that carry only a commit index, because the next append with entries carries it too. For a client that
 * writes sequentially, this saves each follower one message, one wake-up and one write per put.
 *
 * Messages are delayed only while entries arrive in quick succession, and for at most `heldMs`, which can add to watch latency on
 * a follower. They are never delayed for a member with in-flight proposals or a recent read index request, because its clients
 * are waiting for the commit. Replacing a delayed message is equivalent to losing it, which Raft tolerates.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { Clock, PeerNetwork, Timer } from "../../ports/index.ts";

/** Maximum delay of a commit-only message while it waits to be superseded by an append with entries. */
const heldMs = 3;
/** For this long after its last read index request, a member is notified of commits without delay. */
const askingMs = 100;

/** Dependencies of `CommitNotices`: a clock and the peer network. */
export interface CommitNoticesParts {
  readonly clock: Pick<Clock, "nowMs" | "setTimer">;
  readonly network: Pick<PeerNetwork, "send" | "flush">;
}

/** Sends Raft messages to peers, briefly delaying those that carry only a commit index. */
export class CommitNotices {
  readonly #parts: CommitNoticesParts;
  /** The delayed messages, by recipient ID. */
  readonly #held = new Map<bigint, Message>();
  readonly #askedMs = new Map<bigint, number>();
  /** Members that have forwarded a proposal since they were last notified that all entries are committed. */
  readonly #proposers = new Set<bigint>();
  #timer: Timer | undefined;
  #committedMs = Number.NEGATIVE_INFINITY;
  /** Whether the latest entries were sent within `heldMs` of the previous commit-only message. */
  #isQuick = false;

  constructor(parts: CommitNoticesParts) {
    this.#parts = parts;
  }

  /** Records an incoming message. The sender of a proposal or read index request needs the next commit index without delay. */
  heard({ type, from }: Message): void {
    if (type === MessageType.prop) this.#proposers.add(from);
    else if (type === MessageType.readIndex) this.#askedMs.set(from, this.#parts.clock.nowMs());
  }

  send(message: Message): void {
    const { type, to, entries } = message;
    if (type === MessageType.app) {
      const nowMs = this.#parts.clock.nowMs();
      if (entries.length === 0) {
        this.#committedMs = nowMs;
        if (this.#proposers.has(to)) {
          if (message.commit >= message.index) this.#proposers.delete(to);
        } else if (this.#isQuick && nowMs - (this.#askedMs.get(to) ?? Number.NEGATIVE_INFINITY) > askingMs) {
          this.#held.set(to, message);
          this.#timer ??= this.#parts.clock.setTimer(heldMs, () => this.#release());
          return;
        }
      } else {
        this.#isQuick = nowMs - this.#committedMs <= heldMs;
      }
      this.#forget(to);
    } else if (this.#held.has(to)) {
      this.#parts.network.send(this.#held.get(to)!);
      this.#forget(to);
    }
    this.#parts.network.send(message);
  }

  /** Drops the delayed messages and cancels the timer. */
  stop(): void {
    this.#held.clear();
    this.#timer?.cancel();
  }

  #forget(to: bigint): void {
    if (!this.#held.delete(to) || this.#held.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #release(): void {
    this.#timer = undefined;
    for (const message of this.#held.values()) this.#parts.network.send(message);
    this.#held.clear();
    this.#parts.network.flush();
  }
}
