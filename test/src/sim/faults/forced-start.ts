/**
 * The last phase of some schedules: all hosts but one are lost permanently during writes. The survivor restarts with
 * `--force-new-cluster`, and the others join it as new members.
 *
 * Such a start may lose writes, and raises the revision, which the checks of a history do not allow. So this phase has
 * checks of its own. Every write goes to a new key, which shows whether it has survived.
 */

import { isAlike } from "../checks/v3/alike.ts";
import type { Call, History, Kv } from "../checks/v3/history.ts";
import { linksOf, type Network } from "../cluster/network.ts";
import type { SimulatedHost } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import type { Clients } from "../load/clients.ts";
import type { V2Simulation } from "../load/v2-simulation.ts";
import type { V2CallSpec } from "../load/v2-step.ts";
import { kvOf } from "../load/watch-client.ts";
import type { CallSpec, ForcedStartPlan, PutSpec } from "../models/schedule/step.ts";

/** The parts of the simulation that `ForcedStart` uses. */
export interface ForcedStartParts {
  readonly world: World;
  readonly hosts: readonly SimulatedHost[];
  readonly network: Network;
  readonly clients: Clients;
  readonly history: History;
  readonly v2: V2Simulation;
  readonly readAll: CallSpec;
  /** Waits until a condition holds or a timeout passes, and returns whether the condition holds. */
  holds(condition: () => boolean): Promise<boolean>;
  pass(ms: number): Promise<void>;
  /** Adds the other hosts as new members, and returns whether all serve. */
  regrow(): Promise<boolean>;
  complain(text: string): void;
}

/** The numbers of acknowledged writes that a forced start has lost, and that the new cluster has taken. */
export interface ForcedStartCounts {
  readonly lost: number;
  readonly later: number;
}

/** An acknowledged write of this phase. `position` is its revision, or its v2 index. */
interface Write {
  readonly api: "v2" | "v3";
  readonly key: string;
  readonly position: number;
  readonly host: number;
  readonly returnedMs: number;
}

const writeEveryMs = 40;
const writesBefore = 20;
const lastWrites = 12;
const writesAfter = 20;
/** The step of the first write. Later ones count down. */
const firstStep = -1001;
/** A member may respond before its own fsync. After this time, the write is on its disk too. */
const durableAfterMs = 1_000;

/** Destroys all hosts but one, restarts that one alone, and checks the cluster that grows from it. */
export class ForcedStart {
  readonly #parts: ForcedStartParts;
  readonly #plan: ForcedStartPlan;
  #sent = 0;

  constructor(parts: ForcedStartParts, plan: ForcedStartPlan) {
    this.#parts = parts;
    this.#plan = plan;
  }

  /** Runs the phase on a cluster that is idle and healthy. Returns undefined if the new cluster does not serve. */
  async run(): Promise<ForcedStartCounts | undefined> {
    const { hosts, world, regrow, pass, complain } = this.#parts;
    const { survivor, how } = this.#plan;
    const before = await this.#read(survivor);

    await this.#writeUntilLoss();
    const endMs = world.clock.nowMs();
    if (!(await this.#force())) return void complain("the only host that is left does not serve after a forced start");
    const old = this.#acknowledged(firstStep);
    const survived = await this.#read(survivor);

    const lost = old.filter((write) => !this.#holds(survivor, survived, write));
    for (const { api, key, host, returnedMs } of lost) {
      if (host === survivor && (how === "stop" || returnedMs <= endMs - durableAfterMs))
        complain(`a forced start lost the ${api} write of ${key}, which this member had acknowledged`);
    }
    for (const [key, kv] of before)
      if (kv.lease === 0n && !isAlike(kv, survived.get(key))) complain(`a forced start changed the old key ${key}`);
    if (hosts[survivor]!.life?.member?.cluster.witness?.setting !== undefined)
      complain("a forced start has kept the witness");

    if (!(await regrow())) return void complain("somebody does not serve after a forced start");
    const step = firstStep - this.#sent;
    await this.#load(writesAfter);
    await pass(1_000);
    const later = this.#acknowledged(step);

    if (lost.length > 0) this.#checkRaise(old, later);
    await this.#checkMembers([...old.filter((write) => !lost.includes(write)), ...later]);
    return { lost: lost.length, later: later.length };
  }

  async #writeUntilLoss(): Promise<void> {
    const { hosts, network, pass } = this.#parts;
    const { survivor, cutMs, lastMs } = this.#plan;

    await this.#load(writesBefore);
    if (cutMs > 0) {
      network.cut(linksOf(survivor, { hosts: hosts.length, direction: "both" }), 10 * cutMs);
      await this.#load(Math.floor(cutMs / writeEveryMs));
    }
    for (let i = 0; i < lastWrites; i++) this.#write(i % hosts.length);
    await pass(lastMs);
  }

  /** Destroys the other hosts, and restarts the survivor alone. Returns whether it serves. */
  #force(): Promise<boolean> {
    const { hosts, network, holds } = this.#parts;
    const host = hosts[this.#plan.survivor]!;
    const { lives } = host;

    for (const other of hosts) if (other !== host) other.retire();
    host.forceNewCluster(this.#plan.how);
    network.heal();
    return holds(() => host.lives > lives && host.life?.serving === true);
  }

  /** Checks that the new cluster uses no revision or v2 index that a client of the old one has seen. */
  #checkRaise(old: readonly Write[], later: readonly Write[]): void {
    for (const write of later) {
      if (old.some(({ api, position }) => api === write.api && position >= write.position))
        this.#parts.complain(`the ${write.api} write of ${write.key} reuses ${write.position} after a forced start`);
    }
  }

  /** Checks that all members have these writes, and the same keys and hash. */
  async #checkMembers(writes: readonly Write[]): Promise<void> {
    const { hosts, complain } = this.#parts;
    const hashes = new Set<number | undefined>();
    const { revision } = (await this.#call<"range">(this.#parts.readAll, 0))?.header ?? {};

    for (const index of hosts.keys()) {
      const keys = await this.#read(index);
      for (const write of writes)
        if (!this.#holds(index, keys, write)) complain(`host ${index} lacks the ${write.api} write of ${write.key}`);

      // A lease can expire between two of these calls.
      const response = await this.#call<"hashKv">({ kind: "hashKv", back: 0 }, index);
      if (response?.hashRevision === revision) hashes.add(response?.hash);
    }
    if (hashes.size > 1) complain(`the members have different hashes after a forced start: ${[...hashes]}`);
  }

  /** Returns whether a host, whose v3 keys are given, has a write at the position that its client was told. */
  #holds(host: number, keys: ReadonlyMap<string, Kv>, { api, key, position }: Write): boolean {
    if (api === "v3") return keys.get(key)?.modRevision === position;
    return this.#parts.hosts[host]!.life?.member?.v2.peek(`/1/${key}`)?.modifiedIndex === position;
  }

  /** Returns the acknowledged writes from a step on. */
  #acknowledged(from: number): Write[] {
    const { history, v2 } = this.#parts;
    const all = [
      ...history.calls.map((call) => ({ ...call, api: "v3" as const, position: call.response?.header?.revision })),
      ...v2.history.calls.map((call) => ({ ...call, api: "v2" as const, position: call.event?.node?.modifiedIndex })),
    ];
    return all.flatMap(({ api, step, position, host, returnedMs }) =>
      step <= from && position !== undefined ? [{ api, key: keyOf(step), position, host, returnedMs }] : [],
    );
  }

  /** Sends `writes` pairs of a v3 and a v2 write, to the hosts in turn, one pair every `writeEveryMs`. */
  async #load(writes: number): Promise<void> {
    for (let i = 0; i < writes; i++) {
      this.#write(this.#sent % this.#parts.hosts.length);
      await this.#parts.pass(writeEveryMs);
    }
  }

  #write(index: number): void {
    const { clients, v2, hosts } = this.#parts;
    const step = firstStep - this.#sent++;
    const key = keyOf(step);
    clients.send({ ...plainPut, key, value: key }, { host: hosts[index]!, index, step });
    v2.do({ ...plainSet, key: `/${key}`, value: key }, { host: index, step });
  }

  async #read(index: number): Promise<Map<string, Kv>> {
    const response = await this.#call<"range">(this.#parts.readAll, index);
    return new Map(response?.kvs.map(kvOf).map((kv) => [kv.key, kv]));
  }

  async #call<Kind extends "range" | "hashKv">(spec: CallSpec, index: number): Promise<Call<Kind>["response"]> {
    const { clients, hosts, history, holds, complain } = this.#parts;
    const { length } = history.calls;
    clients.send(spec, { host: hosts[index]!, index, step: -1 });

    if (!(await holds(() => history.calls[length]?.response !== undefined)))
      complain(`host ${index} does not respond to ${spec.kind} around a forced start`);
    return (history.calls[length] as Call<Kind> | undefined)?.response;
  }
}

function keyOf(step: number): string {
  return `x${-step}`;
}

/** A template for a put step without a lease. Callers fill in the key and the value. */
export const plainPut: PutSpec = {
  kind: "put",
  key: "",
  value: "",
  lease: 0,
  prevKv: true,
  ignoreValue: false,
  ignoreLease: false,
};
const plainSet: V2CallSpec = {
  kind: "v2",
  what: "set",
  key: "",
  value: "",
  compare: "none",
  dir: false,
  ttl: undefined,
  refresh: false,
  recursive: false,
  quorum: false,
  noValueOnSuccess: false,
};
