/** A seeded load of puts, deletes and leases, whose current keys stay below half of the quota. */
import { randomBytes } from "node:crypto";
import { DeleteRangeRequest, PutRequest, RequestOp } from "@etcd-ts/proto";
import type { SeededRandom } from "@etcd-ts/server/testing";

/** All that a seed decides about one run. Fractions are of the quota, unless they say otherwise. */
export interface Plan {
  readonly quotaBytes: number;
  /** Each value has one of these sizes, less up to a tenth. */
  readonly valueSizes: readonly number[];
  readonly isCompressed: boolean;
  /** The most that the current keys may take, and the total size of all writes. */
  readonly currentShare: number;
  readonly writtenShare: number;
  /** The percentages of writes that add a key, that delete one, and that rewrite any key instead of a status key. */
  readonly newPercent: number;
  readonly deletePercent: number;
  readonly scatterPercent: number;
  readonly usesLeases: boolean;
  /** `client` has no `--early-compaction`. In `both` and `retention`, others compact as well. */
  readonly compactor: "early" | "client" | "both" | "retention";
  /** The time between two transactions. */
  readonly pauseMs: number;
  readonly snapshotCount: number;
  readonly restartCount: number;
  /** Whether the member is killed instead of stopped, also while a download makes it refuse writes. */
  readonly crashes: boolean;
  /** Whether the cluster has a member that runs Go etcd, with the same quota. */
  readonly hasGoMember: boolean;
}

/** One transaction, and the change of the load's keys once it has succeeded. */
export interface Batch {
  readonly operations: readonly RequestOp[];
  readonly bytes: number;
  confirm(): void;
}

interface Stored {
  readonly value: Uint8Array;
  readonly lease: bigint;
}

const mebibyte = 2 ** 20;
const operationsMax = 128;
const noise = randomBytes(2 * mebibyte);
/** Noise in which every other run of 128 bytes is zeros, so that it compresses to about half. */
const text = noise.map((byte, at) => (at & 128 ? 0 : byte));

/** Around 640 MB, both rules of the manual ask for the same disk, which then has the least room for a copy. */
const tightQuotas = [448, 610, 610, 900];

/** Returns the plan of a seed. A large quota with small values takes minutes, so it is rare. */
export function drawPlan(random: SeededRandom): Plan {
  const size = random.pick([20, 100, 300, 800, 1_500, 2_500, 5_000, 20_000, 100_000, 1_000_000]);
  const quotas = size < 300 ? [2, 4] : size < 20_000 ? [4, 8, 16] : size < 1_000_000 ? [16, 64, 128] : [64, 128, 256];
  const isTight = size >= 800 && random.percent(7);

  const plan = {
    quotaBytes: random.pick(isTight ? tightQuotas : quotas) * mebibyte,
    valueSizes: random.percent(25) ? [size, size, size, 20 + random.below(size)] : [size],
    isCompressed: random.percent(25),
    currentShare: random.pick([0.1, 0.3, 0.4, 0.47]),
    writtenShare: isTight ? 1.5 : random.pick([2, 3]),
    newPercent: random.pick([5, 15, 25, 35, 50, 100]),
    deletePercent: random.pick([0, 0, 5, 20]),
    scatterPercent: random.pick([0, 0, 10, 100]),
    usesLeases: random.percent(30),
    compactor: random.pick(["early", "early", "early", "client", "both", "retention"] as const),
    pauseMs: random.pick([0, 10, 100]),
    snapshotCount: random.pick([0, 1, 2]),
    restartCount: random.pick([0, 0, 1, 3]),
    crashes: random.percent(50),
    hasGoMember: false,
  };
  if (plan.compactor === "client" || random.percent(70)) return plan;

  // Holes can make the current keys take four times their size in Go etcd, and writes without a pause can outrun a
  // compaction. The manual states both limits. The keys of a lease are not modelled.
  const limited = { currentShare: Math.min(plan.currentShare, 0.2), pauseMs: Math.max(plan.pauseMs, 10) };
  return { ...plan, ...limited, hasGoMember: true, usesLeases: false };
}

/** Draws the writes of a plan, and knows the keys that the store must have. */
export class Load {
  readonly keys = new Map<string, Stored>();
  /** The lease that some new keys get; 0 for none. */
  lease = 0n;
  readonly #plan: Plan;
  readonly #random: SeededRandom;
  /** The keys to draw from, which may have been deleted. */
  readonly #names: string[] = [];
  readonly #statusKeyCount: number;
  #statusWrites = 0;
  #currentBytes = 0;

  constructor(plan: Plan, random: SeededRandom) {
    this.#plan = plan;
    this.#random = random;
    this.#statusKeyCount = Math.min(operationsMax, Math.ceil(plan.quotaBytes / 50 / Math.max(...plan.valueSizes)));
  }

  /** Returns the next transaction, of at most a hundredth of the quota unless one value is larger. */
  next(): Batch {
    const { quotaBytes, currentShare } = this.#plan;
    const changes = new Map<string, Stored | undefined>();
    let bytes = 0;

    for (let count = 0; count < operationsMax && bytes < Math.min(quotaBytes / 100, mebibyte / 2); count++) {
      const [name, stored] = this.#drawChange({ hasRoom: this.#currentBytes + bytes < currentShare * quotaBytes });
      changes.set(name, stored);
      bytes += this.#costOf(stored);
    }

    const operations = Array.from(changes, ([name, stored]) => operationOf(name, stored));
    return { operations, bytes, confirm: () => changes.forEach((stored, name) => void this.#store(name, stored)) };
  }

  /** Forgets the keys of a lease that was revoked. */
  revoked(lease: bigint): void {
    for (const [name, stored] of this.keys) if (stored.lease === lease) this.#store(name, undefined);
  }

  #drawChange({ hasRoom }: { readonly hasRoom: boolean }): [string, Stored | undefined] {
    const { valueSizes, isCompressed, newPercent, deletePercent, scatterPercent } = this.#plan;
    const random = this.#random;
    const size = Math.ceil(random.pick(valueSizes) * (1 - random.fraction() / 10));
    const offset = random.below(mebibyte);
    const value = (isCompressed ? text : noise).subarray(offset, offset + size);

    const old = this.#names[random.below(Math.max(1, this.#names.length))] ?? "status/0";
    if (random.percent(deletePercent)) return [old, undefined];
    if (hasRoom && random.percent(newPercent)) {
      this.#names.push(`record/${this.#names.length}`);
      return [this.#names.at(-1)!, { value, lease: random.percent(20) ? this.lease : 0n }];
    }

    const wanted = random.percent(scatterPercent) ? old : `status/${this.#statusWrites++ % this.#statusKeyCount}`;
    const name = hasRoom || this.keys.has(wanted) ? wanted : this.keys.keys().next().value!;
    return [name, { value, lease: 0n }];
  }

  #store(name: string, stored: Stored | undefined): void {
    const old = this.keys.get(name);
    this.#currentBytes += (stored ? this.#costOf(stored) : 0) - (old ? this.#costOf(old) : 0);
    if (stored === undefined) this.keys.delete(name);
    else this.keys.set(name, stored);
  }

  /** Estimates the size of a record in a defragmented store. A page holds only whole records below half of its size. */
  #costOf(stored: Stored | undefined): number {
    const length = stored?.value.length ?? 0;
    const isHalved = this.#plan.isCompressed && length >= 512 && length <= 65_536;
    const bytes = 70 + (isHalved ? 0.6 * length : length);
    return bytes < 2_000 ? 4_096 / Math.floor(4_072 / bytes) : bytes + 1_500;
  }
}

function operationOf(name: string, stored: Stored | undefined): RequestOp {
  const key = Buffer.from(name);
  if (stored === undefined) return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
  return RequestOp.create({ requestPut: PutRequest.create({ key, ...stored }) });
}
