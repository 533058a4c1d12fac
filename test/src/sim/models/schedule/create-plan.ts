/**
 * Generates a schedule from a seed: bursts of requests from many clients on a handful of keys, and faults between them.
 */

import { CompareResult, CompareTarget, FilterType, SortOrder, SortTarget } from "@etcd-ts/proto";
import { SeededRandom } from "@etcd-ts/server/testing";
import { drawTuning } from "../../cluster/member-options.ts";
import { drawAims } from "../../faults/aim-plan.ts";
import { Swarm } from "../../faults/swarm.ts";
import { drawWalCatchUp } from "../../faults/wal-catch-up.ts";
import { drawWitness, witnessHosts } from "../../faults/witness-plan.ts";
import { drawAuth } from "../../load/auth-plan.ts";
import { drawAroundCompactions } from "../../load/compaction-plan.ts";
import { drawV2 } from "../../load/v2-plan.ts";
import type {
  CallSpec,
  CompareSpec,
  DeleteSpec,
  FaultSpec,
  ForcedStartPlan,
  Plan,
  PutSpec,
  RangeSpec,
  Span,
  Step,
  TxnSpec,
  WatchSpec,
} from "./step.ts";

const keys = ["a", "a/", "a/1", "a/2", "b", "b/x", "c", "d", "e"];
const leaseTtls = [1, 2, 2, 3, 5, 8, 60];
/**
 * The possible mean times between requests. Each schedule picks one, so some schedules are busy, and in others requests
 * rarely overlap.
 */
const meanGapsMs = [50, 100, 200, 400];
const clusterSizes = [1, 1, 3, 3, 3, 3, 3, 2, 5, 7, 1, 2, 3, 3, 3, 3, 3, 4, 5, 5];

/** The settings of a plan. `journal` and `witness` are off by default. */
export interface PlanOptions {
  readonly seed: number;
  readonly seconds: number;
  /** The number of hosts. If 0 or omitted, the seed selects one to seven. */
  readonly hosts?: number;
  /** Whether the log is replicated through a journal in a database instead of Raft. */
  readonly journal?: boolean;
  /** Whether the cluster has a witness. If so, `hosts` defaults to two or four. */
  readonly witness?: boolean;
}

/** Generates a plan from the seed. */
export function createPlan({ seed, seconds, hosts: wanted = 0, journal = false, witness = false }: PlanOptions): Plan {
  const durationMs = seconds * 1000;
  const draw = new Draw(new SeededRandom(seed));
  const hosts = wanted > 0 ? wanted : witness ? witnessHosts(seed) : draw.pick(clusterSizes);
  const steps: Step[] = [];
  const add = (atMs: number, what: Step["what"], host = draw.below(hosts)) => {
    const number = steps.length;
    steps.push({ atMs: Math.floor(atMs) + 0.5 + number / 1e6, number, host, what });
  };
  for (let i = 0; i < 4; i++) add(draw.below(durationMs / 2), draw.watch());
  const meanGapMs = draw.pick(meanGapsMs);
  for (let atMs = 0; atMs < durationMs; atMs += 1 + draw.below(2 * meanGapMs)) {
    const burst = draw.oneIn(6) ? 1 + draw.below(12) : 1;
    for (let i = 0; i < burst; i++) add(atMs + draw.below(3), draw.call());
  }
  for (let i = draw.below(4); i > 0; i--) add(draw.below(durationMs), draw.watch());
  for (let i = draw.below(6); i > 0; i--) add(draw.below(durationMs), { kind: "progress" });
  const swarm = new Swarm({ seed, hosts });
  for (const { atMs, what, host } of swarm.storms(durationMs)) add(atMs, what, host);
  const bootstrapMembers = hosts > 2 && draw.oneIn(4) ? 1 + draw.below(hosts) : hosts;
  for (let index = bootstrapMembers; index < hosts; index++) add(draw.below(durationMs / 2), draw.placing(true), index);
  const changes = hosts < 3 ? 0 : draw.below(4);
  for (let i = 0; i < changes; i++) add(draw.below(durationMs), draw.change());
  const snapshotCount = draw.pick([5, 20, 50, 1000]);
  // Most schedules with a witness leave out v2, authentication and the final restart, so that they are fast and many
  // more of them can run.
  const isLean = witness && seed % 8 !== 0;
  if (!isLean) for (const { atMs, what } of drawV2({ seed, durationMs })) add(atMs, what);
  const ending = drawEnding(new Draw(new SeededRandom(seed * 5 + 7_000_000)), hosts);
  // Skip authentication if the schedule ends with `--force-new-cluster`, which may lose acknowledged users and roles.
  const auth = ending.forcedStart === undefined && !isLean ? drawAuth({ seed, durationMs }) : [];
  for (const [at, { atMs, what }] of auth.entries()) add(atMs, what, at % hosts);
  if (witness) for (const { atMs, what, host } of drawWitness({ seed, hosts, durationMs })) add(atMs, what, host);
  for (const { atMs, what, host } of drawAims({ seed, hosts, durationMs }, swarm)) add(atMs, what, host);
  for (const { atMs, what, host } of drawAroundCompactions(seed, steps)) add(atMs, what, host);
  const tuned = drawTuning(seed);
  if (tuned.tuning.catchesUpFromWal === true && !journal && !witness)
    for (const { atMs, what, host } of drawWalCatchUp({ seed, hosts, durationMs })) add(atMs, what, host);
  steps.sort((a, b) => a.atMs - b.atMs);
  const v2Dialect = seed % 3 === 0 ? "2.3" : "3.4";
  const settings = { snapshotCount, v2Dialect, ...tuned, ...ending } as const;
  const plan = { seed, hosts, bootstrapMembers, durationMs, ...settings, steps };
  if (witness) return { ...plan, witness, endsEarly: isLean };
  return journal ? { ...plan, journal, bootstrapMembers: hosts, forcedStart: undefined, requestIdPercent: 0 } : plan;
}

/** Chooses the election options, and whether the schedule ends with a `--force-new-cluster` restart. */
function drawEnding(draw: Draw, hosts: number): Pick<Plan, "tickAdvance" | "forcedStart" | "preVote"> {
  const tickAdvance = draw.oneIn(2);
  const forcedStart: ForcedStartPlan = {
    survivor: draw.below(hosts),
    how: draw.pick(["power", "kill", "stop"]),
    cutMs: draw.oneIn(2) ? 200 + draw.below(2500) : 0,
    lastMs: draw.below(8),
  };
  const isForced = hosts > 1 && draw.oneIn(6);
  return { tickAdvance, forcedStart: isForced ? forcedStart : undefined, preVote: !draw.oneIn(4) };
}

/** Generates the parts of one plan from one random source. */
class Draw {
  readonly #random: SeededRandom;
  #values = 0;
  #leases = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  below(bound: number): number {
    return this.#random.below(Math.max(1, Math.floor(bound)));
  }

  oneIn(n: number): boolean {
    return this.below(n) === 0;
  }

  pick<T>(from: readonly T[]): T {
    return from[this.below(from.length)] as T;
  }

  call(): CallSpec {
    const dice = this.below(100);
    if (dice < 32) return this.#put();
    if (dice < 40) return this.#delete();
    if (dice < 56) return this.#txn(2);
    if (dice < 76) return this.#range();
    if (dice < 79) return { kind: "compact", back: this.below(30) - 1, physical: this.oneIn(2) };
    if (dice < 84) return { kind: "grant", lease: ++this.#leases, ttl: this.pick(leaseTtls) };
    if (dice < 86) return { kind: "revoke", lease: this.#lease() };
    if (dice < 91) return { kind: "keepAlive", lease: this.#lease() };
    if (dice < 94) return { kind: "timeToLive", lease: this.#lease() };
    if (dice < 95) return { kind: "leases" };
    if (dice < 98) return { kind: "hashKv", back: this.below(5) };
    return this.oneIn(3) ? { kind: "defragment" } : this.#put();
  }

  watch(): WatchSpec {
    return {
      kind: "watch",
      ...this.#span(),
      back: this.oneIn(2) ? undefined : this.below(40) - 6,
      prevKv: this.oneIn(2),
      filters: this.oneIn(5) ? [this.pick(Object.values(FilterType))] : [],
      progressNotify: this.oneIn(2),
      slow: this.oneIn(4) ? 1 + this.below(4) : 0,
    };
  }

  change(): FaultSpec {
    return this.oneIn(4) ? { kind: "damage", asLearner: this.oneIn(2) } : this.placing(!this.oneIn(4));
  }

  placing(stays: boolean): FaultSpec {
    return { kind: "place", stays, asLearner: this.oneIn(2) };
  }

  /** Picks one of the leases granted so far, preferring recent ones. */
  #lease(): number {
    return Math.max(1, this.#leases - (this.oneIn(3) ? this.below(this.#leases + 1) : this.below(3)));
  }

  #span(): Span {
    const dice = this.below(10);
    if (dice < 5) return { key: this.pick(keys), end: "" };
    if (dice < 7) return { key: "a", end: "b" };
    if (dice < 8) return { key: this.pick(keys), end: this.pick(keys) };
    return dice < 9 ? { key: this.pick(keys), end: "\0" } : { key: "\0", end: "\0" };
  }

  #put(): PutSpec {
    const ignoreValue = this.oneIn(20);
    const ignoreLease = this.oneIn(20);
    return {
      kind: "put",
      key: this.pick(keys),
      value: ignoreValue ? "" : `v${++this.#values}`,
      lease: !ignoreLease && this.oneIn(3) ? this.#lease() : 0,
      prevKv: this.oneIn(2),
      ignoreValue,
      ignoreLease,
    };
  }

  #delete(): DeleteSpec {
    return { kind: "delete", ...this.#span(), prevKv: this.oneIn(2) };
  }

  #range(): RangeSpec {
    return {
      kind: "range",
      ...this.#span(),
      back: this.oneIn(3) ? this.below(20) - 1 : undefined,
      serializable: this.oneIn(4),
      limit: this.oneIn(5) ? 1 + this.below(3) : 0,
      countOnly: this.oneIn(8),
      keysOnly: this.oneIn(8),
      sortOrder: this.oneIn(5) ? this.pick(Object.values(SortOrder)) : SortOrder.NONE,
      sortTarget: this.oneIn(5) ? this.pick(Object.values(SortTarget)) : SortTarget.KEY,
    };
  }

  #txn(depth: number): TxnSpec {
    const branch = () => Array.from({ length: this.below(4) }, () => this.#operation(depth));
    const compare = Array.from({ length: this.below(3) }, () => this.#compare());
    return { kind: "txn", compare, success: branch(), failure: branch() };
  }

  #operation(depth: number): PutSpec | DeleteSpec | RangeSpec | TxnSpec {
    const dice = this.below(10);
    if (dice < 5) return this.#put();
    if (dice < 7) return this.#delete();
    return dice < 9 || depth === 0 ? this.#range() : this.#txn(depth - 1);
  }

  #compare(): CompareSpec {
    const target = this.pick(Object.values(CompareTarget));
    return {
      ...(this.oneIn(4) ? this.#span() : { key: this.pick(keys), end: "" }),
      target,
      result: this.pick(Object.values(CompareResult)),
      number: target === CompareTarget.VERSION ? this.below(4) : this.below(8),
      value: `v${this.below(this.#values + 1)}`,
    };
  }
}
