// The witnesses of one simulated group, and the witness configuration that the group's application replicates. Requests
// and responses may be lost, delayed and reordered, and a request may take effect after it was reported as failed.

import { type ConfChange, ConfChangeType } from "../../conf-change/index.ts";
import type { RawNode } from "../../raw-node.ts";
import { type ConfState, noBytes } from "../../types.ts";
import { stepWitness, type WitnessRequest } from "../../witness-record.ts";
import type { SeededRandom } from "../seeded-random.ts";

/** The operations of a witness change, each with the single byte that encodes it in the change's `context`. */
const operations = { resume: 0, replace: 1, remove: 2 } as const;

/** The witness setting that is in effect from log index `index` on. `name` identifies the witness record in use. */
interface Setting {
  readonly index: number;
  readonly epoch: number;
  readonly name: number;
}

interface Call {
  readonly node: RawNode;
  readonly request: WitnessRequest;
  /** The record that the response carries. Set once the request has taken effect. */
  payload?: Uint8Array;
}

/** A simulated witness. It stores the witness records, and delivers the nodes' requests to them. */
export class SimulatedWitness {
  readonly #random: SeededRandom;
  readonly #rollsBack: boolean;
  readonly #records = new Map<number, Uint8Array>();
  readonly #settings: Setting[] = [{ index: 1, epoch: 1, name: 1 }];
  readonly #calls: Call[] = [];
  /** Number of `vote` and `hold` requests that were granted. */
  holds = 0;

  /** Creates the witness. If `rollsBack` is true, its object store loses some of the writes that it acknowledges. */
  constructor(random: SeededRandom, rollsBack: boolean) {
    this.#random = random;
    this.#rollsBack = rollsBack;
  }

  get isIdle(): boolean {
    return this.#calls.length === 0;
  }

  /** Returns a random witness change (resume, replace or remove) to propose. */
  drawChange(): ConfChange {
    const { resume, replace, remove } = operations;
    const context = Uint8Array.of(this.#random.pick([resume, resume, resume, replace, remove]));
    return { id: 0n, type: ConfChangeType.updateNode, nodeId: 0n, context };
  }

  /** Returns the witness epoch that is in effect after the entry at `index` is applied. */
  epochAt(index: number): number {
    return this.#settings.findLast((setting) => setting.index <= index)?.epoch ?? 0;
  }

  /** Records the effect of a membership change, when the first node applies it. */
  applied(index: number, change: { context: Uint8Array; before: ConfState; after: ConfState }): void {
    const last = this.#settings.at(-1)!;
    if (index <= last.index) return;
    const [operation] = change.context;
    const votersOf = ({ voters, votersOutgoing }: ConfState) => `${voters}/${votersOutgoing}`;
    const isOver = operation === operations.remove || votersOf(change.before) !== votersOf(change.after);
    const epoch = isOver ? 0 : operation === undefined ? last.epoch : index;
    this.#settings.push({ index, epoch, name: operation === operations.replace ? index : last.name });
  }

  send(node: RawNode, request: WitnessRequest): void {
    this.#calls.push({ node, request });
  }

  /**
   * Advances one pending request by one step: it takes effect, its response is delivered, or it fails. A restarted node
   * is a new `RawNode`, so it gets no old responses.
   */
  advance({ faulty }: { faulty: boolean }): void {
    if (this.isIdle) return;
    const at = faulty ? this.#random.below(this.#calls.length) : 0;
    const call = this.#calls[at]!;
    if (faulty && this.#random.percent(15)) {
      call.node.reportWitness(call.request, undefined);
      if (this.#random.percent(50)) this.#calls.splice(at, 1);
    } else if (call.payload === undefined) call.payload = this.#step(call.request);
    else {
      this.#calls.splice(at, 1);
      call.node.reportWitness(call.request, call.payload);
    }
  }

  #step(request: WitnessRequest): Uint8Array {
    const { name } = this.#settings.find(({ epoch }) => epoch === request.epoch)!;
    const stored = this.#records.get(name) ?? noBytes;
    const next = stepWitness(stored, request);
    if (next === undefined) return stored;
    if (request.type !== "release") this.holds++;
    if (!this.#rollsBack || this.#random.percent(50)) this.#records.set(name, next);
    return next;
  }
}
