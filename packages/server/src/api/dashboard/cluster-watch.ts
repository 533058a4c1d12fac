/**
 * Records cluster events as short sentences: changes of leader, reachability, membership and alarms. It polls this
 * member's own state once a second, so that a user who opens the page later can read what happened.
 */
import { AlarmType } from "@etcd-ts/proto";
import type { FullMember } from "../../features/index.ts";
import type { Clock } from "../../ports/index.ts";
import { alarmName } from "../../state/alarm/index.ts";
import { formatId, type ReadonlyMember } from "../../state/membership/index.ts";
import type { ClusterEvent } from "./reports.ts";

const eventsMax = 200;
/**
 * Grace period before a member that has never been reached is reported as unreachable. Members that start together need
 * this time to connect to each other.
 */
const startupGraceMs = 5_000;

/** Whether another member is reachable, and since when. */
export interface Contact {
  readonly isReachable: boolean;
  readonly sinceMs: number;
}

interface Known extends Contact {
  /** `awaited` until the member is first reached or its startup grace period ends; after that, `reached` or `lost`. */
  readonly state: "awaited" | "reached" | "lost";
}

/** The member to monitor, and the source of other members' reachability. */
export interface ClusterWatchParts {
  readonly member: FullMember;
  readonly clock: Clock;
  isSilent(id: bigint): boolean;
}

/** Records changes of leader, reachability, membership and alarms by polling the member's state. */
export class ClusterWatch {
  readonly #parts: ClusterWatchParts;
  readonly #startedMs: number;
  readonly #known = new Map<bigint, Known>();
  /** The recorded cluster events, oldest first. */
  #events: ClusterEvent[] = [];
  #members: readonly ReadonlyMember[];
  #alarms: ReturnType<FullMember["alarms"]["get"]>;
  #leaderId = 0n;

  constructor(parts: ClusterWatchParts) {
    const { membership, alarms, options } = parts.member;
    this.#parts = parts;
    this.#startedMs = parts.clock.wallMs();
    this.#members = membership.members;
    this.#alarms = alarms.get(AlarmType.NONE);
    this.#say(`${options.name} started`);
    this.look();
  }

  /** The recorded cluster events, newest first. */
  get events(): readonly ClusterEvent[] {
    return this.#events.toReversed();
  }

  /** Returns a member's reachability as of the last poll. This member is always reachable. */
  contactWith(id: bigint): Contact {
    return this.#known.get(id) ?? { isReachable: id === this.#parts.member.memberId, sinceMs: this.#startedMs };
  }

  /** Compares the current state with the previous one, and records the changes. */
  look(): void {
    this.#compareMembers();
    this.#compareLeader();
    this.#compareAlarms();
    for (const member of this.#members) if (member.id !== this.#parts.member.memberId) this.#compareContact(member);
  }

  #compareLeader(): void {
    const { leaderId, term } = this.#parts.member;
    const before = this.#leaderId;
    if (leaderId === before) return;
    this.#leaderId = leaderId;
    if (leaderId === 0n) return this.#say(`no leader: lost leader ${this.#nameOf(before)}`, { isBad: true });
    const instead = before === 0n ? "" : `, replacing ${this.#nameOf(before)}`;
    this.#say(`${this.#nameOf(leaderId)} became leader${instead} (term ${term})`);
  }

  #compareMembers(): void {
    const before = this.#members;
    const { members } = this.#parts.member.membership;
    if (members === before) return;
    for (const { id } of before) {
      if (members.some((member) => member.id === id)) continue;
      this.#say(`${this.#nameOf(id)} was removed`);
      this.#known.delete(id);
    }
    this.#members = members;
    for (const { id, isLearner } of members) {
      const known = before.find((member) => member.id === id);
      if (known === undefined) this.#say(`${this.#nameOf(id)} was added${isLearner ? " as a learner" : ""}`);
      else if (known.isLearner && !isLearner) this.#say(`${this.#nameOf(id)} was promoted to a voting member`);
    }
  }

  #compareAlarms(): void {
    const before = this.#alarms;
    const alarms = this.#parts.member.alarms.get(AlarmType.NONE);
    if (alarms === before) return;
    this.#alarms = alarms;
    for (const one of alarms.filter((alarm) => !before.includes(alarm)))
      this.#say(`alarm ${alarmName(one.alarm)} was raised for ${this.#nameOf(one.memberId)}`, { isBad: true });
    for (const one of before.filter((alarm) => !alarms.includes(alarm)))
      this.#say(`alarm ${alarmName(one.alarm)} of ${this.#nameOf(one.memberId)} was cleared`);
  }

  #compareContact({ id, name }: ReadonlyMember): void {
    const { member, clock, isSilent } = this.#parts;
    const nowMs = clock.wallMs();
    const isReachable = member.cluster.connectionOf(id).isConnected && !isSilent(id);
    const known = this.#known.get(id) ?? { state: "awaited", isReachable, sinceMs: nowMs };
    const forMs = nowMs - known.sinceMs;
    // A newly added member has a name only once it has started.
    const isAwaited = known.state === "awaited" && (forMs < startupGraceMs || name === "");
    if (isReachable && known.state !== "reached") {
      if (known.state === "lost")
        this.#say(`${this.#nameOf(id)} is reachable again after ${Math.round(forMs / 1000)} s`);
      this.#known.set(id, { state: "reached", isReachable, sinceMs: nowMs });
    } else if (!isReachable && known.state !== "lost" && !isAwaited) {
      this.#say(`${this.#nameOf(id)} is unreachable`, { isBad: true });
      this.#known.set(id, { state: "lost", isReachable, sinceMs: known.state === "awaited" ? known.sinceMs : nowMs });
    } else this.#known.set(id, known);
  }

  /** Returns a member's name, or its address while it has none. */
  #nameOf(id: bigint): string {
    const member = this.#members.find((one) => one.id === id);
    return member?.name || member?.peerUrls[0] || formatId(id);
  }

  #say(text: string, { isBad = false } = {}): void {
    this.#events = [...this.#events.slice(1 - eventsMax), { at: this.#parts.clock.wallMs(), text, isBad }];
  }
}
