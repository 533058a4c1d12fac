/**
 * Messages to other members, of which those wait a moment that tell nothing but the commit index: the next entries tell it as well. With a
 * client that writes as soon as it was answered, that spares each follower a message, a wake-up and a write for every put.
 *
 * They wait only while entries come in quick succession, and only for `heldMs`: by so much a follower's watchers may hear later. None waits for
 * a member whose proposals are under way, or that has asked for a read lately, because its own clients wait for the commit. A message that is
 * replaced is as good as lost on the way, which raft bears.
 */
import { type Message, MessageType } from "@etcd-ts/raft";
import type { Clock, PeerNetwork, Timer } from "../../ports/index.ts";

/** How long the commit index waits for entries to travel with. */
const heldMs = 3;
/** How long after its last question for a read a member is told of commits at once. */
const askingMs = 100;

/** Collaborators: a clock, and the way to other members. */
export interface CommitNoticesParts {
  readonly clock: Pick<Clock, "nowMs" | "setTimer">;
  readonly network: Pick<PeerNetwork, "send" | "flush">;
}

/** Sends messages, at once or a moment later. */
export class CommitNotices {
  readonly #parts: CommitNoticesParts;
  /** Messages that wait, by their receiver. */
  readonly #held = new Map<bigint, Message>();
  readonly #askedMs = new Map<bigint, number>();
  /** Members that have proposed since they were last told that all is committed. */
  readonly #proposers = new Set<bigint>();
  #timer: Timer | undefined;
  #committedMs = Number.NEGATIVE_INFINITY;
  /** The last entries came soon after the commit before them. */
  #isQuick = false;

  constructor(parts: CommitNoticesParts) {
    this.#parts = parts;
  }

  /** Notes a message from another member: one with a proposal or a question waits for what is committed next. */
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

  /** Drops what is held back. */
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
