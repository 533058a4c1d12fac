/** Stops, restarts and isolates the members of an embedded cluster, and waits until the others have recovered. */
import type { EmbeddedWorld } from "@etcd-ts/server";
import type { RestartableMember } from "./restartable-member.ts";

const settleTimeoutMs = 30_000;
const pollIntervalMs = 2;

/** Injects faults into one cluster. Each method resolves once the connected members have a leader, or lack a quorum. */
export class ClusterFaults {
  readonly #world: EmbeddedWorld;
  readonly #members: readonly RestartableMember[];
  readonly #isolated = new Set<RestartableMember>();
  /**
   * Errors of failed restarts. Without a quorum, `restart` returns before the member is up, so a later call may throw
   * the error.
   */
  readonly #startErrors: unknown[] = [];
  #isClosed = false;

  constructor(world: EmbeddedWorld, members: readonly RestartableMember[]) {
    this.#world = world;
    this.#members = members;
  }

  /** The leader that a quorum of connected members follows. An isolated member may still consider itself the leader. */
  get leader(): RestartableMember | undefined {
    const running = this.#connected.filter(({ isRunning }) => isRunning);
    if (this.#usesJournal) return running.find(({ latest }) => latest.member.isLeader);

    return running.find(
      (one) => one.latest.member.isLeader && this.#isQuorum(running.filter((other) => follows(other, one))),
    );
  }

  /** Returns whether a member can pass the renewal of a lease on to a leader. */
  reachesLeader(member: RestartableMember): boolean {
    return member.isRunning && this.#connected.includes(member) && this.leader !== undefined;
  }

  /** Stops a member, and keeps its data. */
  async stop(member: RestartableMember): Promise<void> {
    await member.stop();
    await this.#settle();
  }

  /** Stops a member and starts it again. Rejects after `close`. */
  async restart(member: RestartableMember): Promise<void> {
    if (this.#isClosed) throw new Error("cannot restart a member of a stopped server: start a new server");

    const stopped = member.stop();
    member.start().catch((error: unknown) => this.#startErrors.push(error));
    await stopped;
    await this.#settle();
  }

  /** Cuts or restores the links between a member and the others. */
  async setIsolated(member: RestartableMember, isIsolated: boolean): Promise<void> {
    if (isIsolated && this.#usesJournal) {
      throw new Error("a member on PostgreSQL has no links to the others that isolate() could cut: use stop()");
    }

    if (isIsolated) this.#isolated.add(member);
    else this.#isolated.delete(member);

    const { network } = this.#world;
    const others = this.#members.filter((one) => !this.#isolated.has(one));
    network.heal();
    network.partition([others.map(idOf), ...[...this.#isolated].map((one) => [idOf(one)])]);

    await this.#settle();
  }

  /** Makes further restarts fail, and makes pending calls stop waiting for a leader. */
  close(): void {
    this.#isClosed = true;
  }

  get #usesJournal(): boolean {
    return this.#members.some(({ usesJournal }) => usesJournal);
  }

  get #connected(): RestartableMember[] {
    const isCutOff = (member: RestartableMember) => this.#members.length > 1 && this.#isolated.has(member);
    return this.#members.filter((member) => (member.isRunning || member.isStarting) && !isCutOff(member));
  }

  /**
   * Returns whether `group` is a quorum according to the member list of any of its members. A client may have changed
   * the list.
   */
  #isQuorum(group: readonly RestartableMember[]): boolean {
    const ids = new Set(group.map(idOf));
    return group.some(({ latest }) => {
      const voters = latest.member.membership.members.filter(({ isLearner }) => !isLearner);
      return 2 * voters.filter(({ id }) => ids.has(id)).length > voters.length;
    });
  }

  #isSettled(): boolean {
    const connected = this.#connected;
    if (this.#isClosed) return true;
    if (this.#usesJournal) return connected.every((one) => !one.isStarting && one.latest.member.leaderId !== 0n);
    if (!this.#isQuorum(connected)) return true;

    const { leader } = this;
    return leader !== undefined && connected.every((member) => !member.isStarting && follows(member, leader));
  }

  async #settle(): Promise<void> {
    const clock = this.#world.connectionClock;
    const dueMs = clock.nowMs() + settleTimeoutMs;

    while (!this.#isSettled()) {
      if (clock.nowMs() >= dueMs) throw new Error(`the members agreed on no leader within ${settleTimeoutMs / 1000} s`);
      await new Promise<void>((resolve) => clock.setTimer(pollIntervalMs, resolve));
    }

    if (this.#startErrors.length > 0) throw this.#startErrors.shift();
  }
}

function idOf({ latest }: RestartableMember): bigint {
  return latest.member.memberId;
}

function follows({ latest }: RestartableMember, leader: RestartableMember): boolean {
  return latest.member.leaderId === idOf(leader);
}
