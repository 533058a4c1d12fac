/**
 * The operator of a simulated cluster, who adds and removes members as the documentation describes. Each step is
 * retried until it is known to be done, so lost responses are harmless. Drives are discarded only when their member has
 * certainly been removed.
 */

import { type Member as ListedMember, type MethodInfo, services } from "@etcd-ts/proto";
import { Network } from "../cluster/network.ts";
import type { SimulatedHost } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import type { Settings } from "../host/config-of.ts";

const { MemberAdd, MemberList, MemberPromote, MemberRemove, MemberUpdate } = services.Cluster;
const answerMs = 8_000;
const retryMs = 300;
/** The time in which a removed member finishes its requests and exits. */
const departureMs = 1_200;
const unknownId = 1n;
/** The time allowed for a corrupted host to start or fail. */
const damageMs = 2_000;

/**
 * The desired membership of a host: whether it is added again after its removal, and if so whether it joins as a
 * learner first.
 */
export interface Placing {
  readonly stays: boolean;
  readonly asLearner: boolean;
}

/** Dependencies of the operator, who changes the membership. */
export interface OperatorParts {
  readonly world: World;
  readonly hosts: readonly SimulatedHost[];
  /** Returns the options of a host that joins the members in `initialCluster`. */
  options(index: number, initialCluster: string): Settings;
}

/** The simulated operator, which runs one job at a time. */
export class Operator {
  readonly #parts: OperatorParts;
  #asked = 0;
  /** IDs of the members that are known to be removed. A member list that still contains one of them is stale. */
  readonly #removed = new Set<bigint>();
  /** The host whose membership is being changed. */
  #current: number | undefined;

  constructor(parts: OperatorParts) {
    this.#parts = parts;
  }

  get busy(): boolean {
    return this.#current !== undefined;
  }

  /**
   * Returns whether the operator's current job is for this host, in which case the removal of its member is expected.
   */
  removes(index: number): boolean {
    return this.#current === index;
  }

  /**
   * Starts a job that removes the host's member, if it has one, and adds a new member if `placing.stays` is set. Does
   * nothing while another job runs, or if the host is the only member.
   */
  place(index: number, placing: Placing): void {
    const hasOthers = this.#parts.hosts.some(({ wanted }, other) => wanted && other !== index);
    if (this.busy || !hasOthers) return;
    this.#current = index;
    void this.#place(index, placing).finally(() => {
      this.#current = undefined;
    });
  }

  /**
   * Corrupts a host's data and restarts it. Then replaces its drives and its member, whether or not it started. Does
   * nothing while another job runs, or unless the host is one of at least three members.
   */
  damage(index: number, placing: Placing): void {
    const { world, hosts } = this.#parts;
    if (this.busy || hosts.filter(({ wanted }) => wanted).length < 3 || !hosts[index]!.wanted) return;
    this.#current = index;
    hosts[index]!.damage();
    world.clock.setTimer(damageMs, () => {
      this.#current = undefined;
      this.place(index, placing);
    });
  }

  /** Sends a host a membership change without effect, which competes with the changes of the current job. */
  changeNothing(index: number, change: "update" | "removeUnknown"): void {
    const { life } = this.#parts.hosts[index]!;
    const id = life?.member?.memberId;
    if (life?.serving !== true || id === undefined) return;

    life.clock.enter(() => {
      if (change === "update") life.calls.call(MemberUpdate, { id, peerUrls: [Network.urlOf(index)] }, () => {});
      else life.calls.call(MemberRemove, { id: unknownId }, () => {});
    });
  }

  async #place(index: number, { stays, asLearner }: Placing): Promise<void> {
    const host = this.#parts.hosts[index]!;
    if (host.wanted) await this.#remove(index, { isThroughAny: asLearner });
    host.retire();
    if (!stays) return;
    await this.#add(index, asLearner);
    // Member lists may be stale, but operator jobs run one at a time, so the operator knows the membership.
    const present = [...this.#parts.hosts.keys()].filter((one) => one === index || this.#parts.hosts[one]!.wanted);
    host.join(this.#parts.options(index, present.map((one) => `m${one}=${Network.urlOf(one)}`).join(",")));
    if (asLearner) await this.#promote(index);
    // Wait until the member serves: a further membership change would make its `--initial-cluster` stale, and its start
    // would fail.
    while (host.life?.serving !== true) await this.#retry();
  }

  /** Removes a host's member. With `isThroughAny`, the member may get the request itself, and has time to leave. */
  async #remove(index: number, { isThroughAny }: { isThroughAny: boolean }): Promise<void> {
    let lastId: bigint | undefined;
    for (;;) {
      const members = await this.#list(index, true);
      const id = members && this.#memberOf(members, index)?.id;
      if (members !== undefined && id === undefined) break;

      lastId = id ?? lastId;
      if (id !== undefined && (await this.#call(MemberRemove, { id }, isThroughAny ? -1 : index)) !== undefined) {
        if (isThroughAny) await this.#retry(departureMs);
        break;
      }
      await this.#retry();
    }

    // Also if the response was lost: otherwise a lagging member's list would seem to confirm the next addition.
    if (lastId !== undefined) this.#removed.add(lastId);
  }

  /**
   * Adds a host's member to the cluster. A serializable MemberList confirms the addition, because the cluster may have
   * no quorum until the new member starts.
   */
  async #add(index: number, isLearner: boolean): Promise<void> {
    for (;;) {
      const request = { peerUrls: [Network.urlOf(index)], isLearner };
      const members = (await this.#call(MemberAdd, request, index))?.members ?? (await this.#list(index, false)) ?? [];
      if (this.#memberOf(members, index) !== undefined) return;
      await this.#retry();
    }
  }

  async #promote(index: number): Promise<void> {
    for (;;) {
      const members = await this.#list(index, true);
      const member = members && this.#memberOf(members, index);
      if (members !== undefined && member?.isLearner !== true) return;
      if (member !== undefined) await this.#call(MemberPromote, { id: member.id }, index);
      await this.#retry();
    }
  }

  async #list(about: number, linearizable: boolean): Promise<readonly ListedMember[] | undefined> {
    return (await this.#call(MemberList, { linearizable }, about))?.members;
  }

  #memberOf(members: readonly ListedMember[], index: number): ListedMember | undefined {
    return members.find(({ id, peerUrls }) => peerUrls[0] === Network.urlOf(index) && !this.#removed.has(id));
  }

  #retry(afterMs = retryMs): Promise<void> {
    return new Promise((resolve) => this.#parts.world.clock.setTimer(afterMs, resolve));
  }

  /**
   * Sends one request to the next listening host in round-robin order, skipping host `about`. Returns undefined on
   * error or timeout.
   */
  #call<Request, Response>(
    method: MethodInfo<Request, Response>,
    request: Request,
    about: number,
  ): Promise<Response | undefined> {
    const { hosts, world } = this.#parts;
    const others = hosts.filter((host, index) => index !== about && isListening(host));
    const life = others[this.#asked++ % Math.max(1, others.length)]?.life;
    return new Promise((resolve) => {
      if (life === undefined) return resolve(undefined);
      world.clock.setTimer(answerMs, () => resolve(undefined));
      life.clock.enter(() => {
        life.calls.call(method, request, (response) => resolve(response.ok ? response.response : undefined));
      });
    });
  }
}

/**
 * Returns whether a host accepts clients: its member is serving, or has restarted without a quorum and serves in
 * isolation.
 */
function isListening({ life }: SimulatedHost): boolean {
  return life !== undefined && (life.serving || life.member?.cluster.isolation.isActive === true);
}
