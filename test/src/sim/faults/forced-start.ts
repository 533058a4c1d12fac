/**
 * The last phase of some schedules: all hosts but one are lost permanently during writes. The survivor restarts with
 * `--force-new-cluster`, and the others join it as new members. Writes that the survivor does not know to be committed
 * are lost, even if other members acknowledged them. Writes that it acknowledged itself must survive if it had time to
 * persist their commit index (see `mustSurvive`). Clients restart from the surviving state, and the lost writes are
 * removed from the history.
 */

import { forgetRevisions } from "../checks/v3/forget-revisions.ts";
import type { History } from "../checks/v3/history.ts";
import { linksOf, type Network } from "../cluster/network.ts";
import type { SimulatedHost } from "../cluster/simulated-host.ts";
import type { World } from "../cluster/world.ts";
import type { Clients } from "../load/clients.ts";
import type { V2Simulation } from "../load/v2-simulation.ts";
import type { V2CallSpec } from "../load/v2-step.ts";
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
  /** Rewinds the watchers that are past `revision`, so that they resume at `revision + 1`. */
  rewind(revision: number): void;
  complain(text: string): void;
}

const writeEveryMs = 40;
const writesBefore = 20;
const lastWrites = 12;
const keys = ["a", "b", "c"];

/** Destroys all hosts but one, and restarts that one as a single-member cluster. */
export class ForcedStart {
  readonly #parts: ForcedStartParts;
  readonly #plan: ForcedStartPlan;
  #writes = 0;

  constructor(parts: ForcedStartParts, plan: ForcedStartPlan) {
    this.#parts = parts;
    this.#plan = plan;
  }

  /** Destroys the other hosts, and restarts the survivor alone. Returns false if it does not serve. */
  async run(): Promise<boolean> {
    const { hosts, network, v2, complain, holds } = this.#parts;
    const { survivor, how, cutMs, lastMs } = this.#plan;
    await this.load(writesBefore);
    if (cutMs > 0) {
      network.cut(linksOf(survivor, { hosts: hosts.length, direction: "both" }), 10 * cutMs);
      await this.load(Math.floor(cutMs / writeEveryMs));
    }
    for (let i = 0; i < lastWrites; i++) this.#write(i % hosts.length);
    await this.#parts.pass(lastMs);
    v2.dumpEverything(false);
    const host = hosts[survivor]!;
    const before = { host: survivor, life: host.lives, endMs: this.#parts.world.clock.nowMs(), how };
    for (const [index, other] of hosts.entries()) if (index !== survivor) other.retire();
    host.forceNewCluster(how);
    network.heal();
    if (!(await holds(() => host.lives > before.life && host.life?.serving === true))) {
      complain("the only host that is left does not serve after a forced start");
      return false;
    }
    const revision = await this.#revision();
    if (revision === undefined) return false;
    for (const text of [...forgetRevisions(this.#parts.history, { ...before, revision }), ...v2.forget(before)])
      complain(text);
    this.#parts.clients.forget(revision);
    this.#parts.rewind(revision);
    return true;
  }

  /** Sends `writes` pairs of a v3 and a v2 write, to the hosts in turn, one pair every `writeEveryMs`. */
  async load(writes: number): Promise<void> {
    for (let i = 0; i < writes; i++) {
      this.#write(this.#writes % this.#parts.hosts.length);
      await this.#parts.pass(writeEveryMs);
    }
  }

  #write(index: number): void {
    const { clients, v2, hosts } = this.#parts;
    const number = ++this.#writes;
    const key = keys[number % keys.length]!;
    const step = -1000 - number;
    clients.send({ ...plainPut, key, value: `x${number}` }, { host: hosts[index]!, index, step });
    v2.do({ ...plainSet, key: `/${key}`, value: `x${number}` }, { host: index, step });
  }

  async #revision(): Promise<number | undefined> {
    const { clients, hosts, history, readAll, holds, complain } = this.#parts;
    const { survivor: index } = this.#plan;
    clients.send(readAll, { host: hosts[index]!, index, step: -1 });
    const call = history.calls.at(-1)!;
    if (await holds(() => call.response !== undefined)) return call.response!.header!.revision;
    complain("the only host that is left does not answer after a forced start");
    return undefined;
  }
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
