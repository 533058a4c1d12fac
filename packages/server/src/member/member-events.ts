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

/** The events of one member. None is emitted before `Member.run`. */
export class MemberEvents {
  /** A new leader is known. `LeaderView` still shows the previous one. */
  readonly leaderElected = new MemberEvent();
  /** The leader or this member's role has changed. */
  readonly leaderChanged = new MemberEvent();
  /** The cluster has become read-only or writable (`Services.isReadOnly`). */
  readonly readOnlyChanged = new MemberEvent();
  readonly termChanged = new MemberEvent();
  /** This member is the leader and has stalled, so it should transfer leadership. */
  readonly leaderStalled = new MemberEvent();
  /** A follower is behind the compacted log. The value is the snapshot message to send to it. */
  readonly snapshotNeeded = new MemberEvent<Message>();
  /** The backend has committed its staged writes. */
  readonly backendCommitted = new MemberEvent();
  /** Entries were applied in this turn. Listeners see the state after the last entry. */
  readonly entriesApplied = new MemberEvent<readonly Entry[]>();
  /** An empty entry was applied, so earlier proposals that have not been applied are lost. */
  readonly emptyEntryApplied = new MemberEvent();
  /** Entries or a snapshot have updated the membership. The value is the previous member list. */
  readonly membersChanged = new MemberEvent<readonly ReadonlyMember[]>();
  /** This member has taken an automatic action. Only `recordAction` emits it. */
  readonly acted = new MemberEvent<AutomaticAction>();
  /**
   * The cluster has continued without this member's data, so the member must stop and wait for an operator.
   * `loses` describes what a rejoin would discard.
   */
  readonly superseded = new MemberEvent<{ code: string; reason: string; loses: string; mayKeepData: boolean }>();
  /** A heartbeat interval has passed. Code outside the member uses this event, because a timer would outlive the member. */
  readonly ticked = new MemberEvent();
  /** The WAL, the backend or an entry has failed, and the member must stop serving. */
  readonly failed = new MemberEvent<Error>();
}
