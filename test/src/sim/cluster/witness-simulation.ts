/**
 * The witness of a simulated cluster: records in memory behind a network that loses and delays reads, writes and their
 * responses. A write may arrive after its sender has given up or crashed.
 */

import { decodeWitnessRecord } from "@etcd-ts/raft";
import type { Member } from "@etcd-ts/server";
import {
  MemberCluster,
  MemoryWitnessStore,
  SeededRandom,
  type WitnessOperation,
  WitnessRecord,
} from "@etcd-ts/server/testing";
import type { WitnessSpec } from "../models/schedule/step.ts";
import type { Cluster } from "./cluster.ts";
import type { Life, Mutation, SimulatedHost } from "./simulated-host.ts";

const latencyMs = 25;
const bootstrapRetryMs = 100;
const swapsPerConflict = 8;

/** Returns the protocol's state in a stored record, which has a header of 32 bytes and a checksum of 4. */
const payloadOf = (stored: Uint8Array) => stored.subarray(32, -4);

/** The parts of the simulation that `WitnessSimulation` uses. */
export interface WitnessSimulationParts {
  readonly world: Cluster;
  readonly seed: number;
  hosts(): readonly SimulatedHost[];
}

/** The witness records of one schedule, and the simulated network to them. */
export class WitnessSimulation {
  readonly #parts: WitnessSimulationParts;
  readonly #random: SeededRandom;
  readonly #recordRandom: SeededRandom;
  readonly #records = new Map<string, Uint8Array>();
  readonly #cutUntilMs: number[] = [];
  #weather = { lossShare: 0, delayMs: 0, untilMs: 0 };

  constructor(parts: WitnessSimulationParts) {
    this.#parts = parts;
    this.#random = new SeededRandom(parts.seed + 11_000_000);
    this.#recordRandom = new SeededRandom(parts.seed + 12_000_000);
    parts.world.invariants.witnessSupports = (leader) => this.#supports(leader);
  }

  /**
   * Whether a leader reports the witness as released, so that the cluster survives the loss of any half of its members.
   */
  get isReleased(): boolean {
    return this.#parts.hosts().some(({ life }) => life?.member?.cluster.witness?.role === "released");
  }

  /** Returns whether a witness record lets this leader count the witness, or may have before a later term took it. */
  #supports(leader: { readonly id: bigint; readonly term: number }): boolean {
    return [...this.#records.values()].some((stored) => {
      const { term, writer, isHeld } = decodeWitnessRecord(payloadOf(stored))!;
      return term > leader.term || (term === leader.term && writer === leader.id && isHeld);
    });
  }

  /**
   * Extends `mutation` so that a host's member connects to this witness at each start, and configures it as
   * `--witness-url` does.
   */
  connecting(index: number, mutation: Mutation | undefined): Mutation {
    const member: Mutation["member"] = (started, life) => {
      started.cluster.witness!.connect(({ id }, step) => {
        this.#checkRelease(started, step(new Uint8Array(0)));
        return this.#recordFor(id, { index, life }).update(step);
      });
      this.#bootstrap(started, life);
      mutation?.member?.(started, life);
    };
    return { ...mutation, member };
  }

  /** Runs a step on a host. */
  do(spec: WitnessSpec, index: number): void {
    const nowMs = this.#parts.world.clock.nowMs();
    const { life } = this.#parts.hosts()[index]!;
    const link = life?.member?.cluster.witness;
    if (spec.kind === "witnessCut") for (const host of spec.hosts) this.#cutUntilMs[host] = nowMs + spec.forMs;
    else if (spec.kind === "witnessWeather") this.#weather = { ...spec, untilMs: nowMs + spec.forMs };
    else life?.clock.enter(() => void (spec.kind === "witnessSet" ? link?.set(this.#create()) : link?.remove()));
  }

  /** Clears all network faults between members and the witness. */
  heal(): void {
    this.#cutUntilMs.length = 0;
    this.#weather.untilMs = 0;
  }

  /** Checks that a majority has every committed entry if `payload`, which a member asks to store, frees the witness. */
  #checkRelease(member: Member, payload: Uint8Array | undefined): void {
    const { cluster, membership, options } = member;
    const isRelease = payload !== undefined && decodeWitnessRecord(payload)?.isHeld === false;
    if (!isRelease || !member.isLeader || !(cluster instanceof MemberCluster)) return;

    const { commit } = member.raftStatus();
    const held = cluster.heldIndexes();
    const count = membership.voters.filter(({ id }) => (held.get(id) ?? 0) >= commit).length;
    if (2 * count <= membership.voters.length)
      this.#parts.world.complain(`${options.name} releases the witness before a majority has entry ${commit}`);
  }

  #create(): { id: bigint; url: string } {
    const id = BigInt(this.#records.size + 1);
    void this.#recordFor(id).create(new Uint8Array(0));
    return { id, url: "file:///witness" };
  }

  #bootstrap(member: Member, life: Life): void {
    const link = member.cluster.witness!;
    if (link.wasEverSet) return;
    if (member.isLeader) void link.set(this.#create(), { onlyFirst: true });
    life.clock.setTimer(bootstrapRetryMs, () => this.#bootstrap(member, life));
  }

  /** Returns the record of a witness, as the process of a host reaches it. Without a host, it responds at once. */
  #recordFor(witnessId: bigint, host?: { index: number; life: Life }): WitnessRecord {
    const store = new MemoryWitnessStore(this.#records);
    if (host !== undefined)
      store.intercept = <Result>({ kind }: WitnessOperation, act: () => Result) => {
        // Members rarely write at the same moment, so some swaps lose to a writer that changes nothing.
        const loses = kind === "swap" && this.#recordRandom.below(swapsPerConflict) === 0;
        return this.#call(host, loses ? () => false as Result : act);
      };

    return new WitnessRecord({ store, witnessId, random: this.#recordRandom, clusterId: 0n, memberId: 0n });
  }

  /**
   * Simulates a request to the witness store, which executes `run`. Half of the lost requests reject at once, and the
   * others never settle.
   */
  #call<Result>({ index, life }: { index: number; life: Life }, run: () => Result): Promise<Result> {
    const { clock } = this.#parts.world;
    return new Promise((resolve, reject) => {
      const travel = (arrive: () => void) => {
        const { lossShare, delayMs } =
          clock.nowMs() < this.#weather.untilMs ? this.#weather : { lossShare: 0, delayMs: 0 };
        const isLost = clock.nowMs() < (this.#cutUntilMs[index] ?? 0) || this.#random.below(1000) < lossShare;
        if (!isLost) clock.setTimer(1 + this.#random.below(latencyMs + delayMs), arrive);
        else if (this.#random.below(2) === 0) life.clock.setTimer(1, () => reject(new Error("connection reset")));
      };
      travel(() => {
        const result = run();
        travel(() => life.clock.enter(() => resolve(result)));
      });
    });
  }
}
