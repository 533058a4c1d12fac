/** The events of a member. Components and services subscribe in their constructors. */
import type { Entry, Message } from "@etcd-ts/raft";
import type { ReadonlyMember } from "../state/membership/index.ts";

/** A change of the cluster that no client requested. */
export interface AutomaticAction {
  /** The name of the action, such as `promote`. */
  readonly action: string;
  /** The ID of the member that the action concerns, if any. */
  readonly memberId?: bigint | undefined;
  readonly reason: string;
  /** The error, if the action failed. After a timeout, the action may still take effect. */
  readonly error?: Error | undefined;
}

/** The reason why a member must stop and wait for an operator. */
export interface Supersession {
  readonly code: "fenced" | "abandoned" | "reverted-holder";
  readonly reason: string;
  /** A description of the data that a rejoin would discard. */
  readonly loses: string;
  readonly mayKeepData: boolean;
  /** Identifies the evidence in the witness, if that is the cause, so that an operator can overrule exactly that. */
  readonly fence?: string;
  /** The hexadecimal ID of that witness. */
  readonly witnessId?: string;
}

/** One kind of event. Listeners run synchronously, in the order in which they subscribed. */
class MemberEvent<Value = void> {
  readonly #listeners: ((value: Value) => void)[] = [];

  /** Calls all listeners. It is bound, so it can be passed as a callback. */
  readonly emit = (value: Value): void => {
    for (let i = 0; i < this.#listeners.length; i++) this.#listeners[i]!(value);
  };

  subscribe(listener: (value: Value) => void): void {
    this.#listeners.push(listener);
  }
}

/** The events that a member emits. None is emitted before `Member.run`. */
export class MemberEvents {
  /** Emitted when a new leader becomes known. During the event, `LeaderView` still shows the previous leader. */
  readonly leaderElected = new MemberEvent();
  /** Emitted when the leader or this member's role changes. */
  readonly leaderChanged = new MemberEvent();
  /** Emitted when the cluster becomes read-only or writable (`Services.isReadOnly`). */
  readonly readOnlyChanged = new MemberEvent();
  /** Emitted when a pause of writes begins or ends (`Services.writePause`). */
  readonly writePauseChanged = new MemberEvent();
  readonly termChanged = new MemberEvent();
  /** Emitted when this leader's disk has stalled, with a log index that its successor must have stored. */
  readonly leaderStalled = new MemberEvent<number>();
  /**
   * Emitted when a follower needs entries that were compacted from the log. The value is the snapshot message to send
   * to that follower.
   */
  readonly snapshotNeeded = new MemberEvent<Message>();
  /** Emitted when the backend has committed its staged writes. */
  readonly backendCommitted = new MemberEvent();
  /** Emitted after entries were applied in this event-loop turn. Listeners see the state after the last entry. */
  readonly entriesApplied = new MemberEvent<readonly Entry[]>();
  /** Emitted when an empty entry is applied. Earlier proposals that have not been applied by then are lost. */
  readonly emptyEntryApplied = new MemberEvent();
  /** Emitted when applied entries or a snapshot have changed the membership. The value is the previous member list. */
  readonly membersChanged = new MemberEvent<readonly ReadonlyMember[]>();
  /**
   * Emitted once, when this member learns that it was removed. It can still finish requests, but should accept no new
   * ones.
   */
  readonly removed = new MemberEvent();
  /** Emitted when this member has taken an automatic action. Only `recordAction` emits it. */
  readonly acted = new MemberEvent<AutomaticAction>();
  /**
   * Emitted when the cluster has continued without this member's data, so that the member must stop and wait for an
   * operator.
   */
  readonly superseded = new MemberEvent<Supersession>();
  /**
   * Emitted once per heartbeat interval. Code outside the member uses this event instead of a timer, because a timer
   * would outlive the member.
   */
  readonly ticked = new MemberEvent();
  /**
   * Emitted when a WAL write, a backend operation or applying an entry has failed. The member must then stop serving.
   */
  readonly failed = new MemberEvent<Error>();
}
