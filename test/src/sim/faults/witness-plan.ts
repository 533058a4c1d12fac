/**
 * Generates the additional steps of a schedule with a witness: partitions, loss and delay on the links to the witness,
 * an operator's changes to the witness setting, and a client that holds a lock.
 */
import { SeededRandom } from "@etcd-ts/server/testing";
import type { CallSpec, FaultSpec, WitnessSpec } from "../models/schedule/step.ts";
import { plainPut } from "./forced-start.ts";
import { witnessPartition } from "./witness-partition.ts";

/** The bystander's lease. Its number is above those of other clients, and its TTL is shorter than a partition. */
const lock = { lease: 1000, ttl: 2, grantMs: 2_000, renewalMs: 500 } as const;

/** A generated schedule step that has no number yet. If `host` is not set, a random host is chosen later. */
interface Drawn {
  readonly atMs: number;
  readonly what: CallSpec | FaultSpec | WitnessSpec;
  readonly host?: number;
}

/** Returns the number of hosts: four for every third seed, else two. */
export function witnessHosts(seed: number): number {
  return seed % 3 === 0 ? 4 : 2;
}

/**
 * Generates the witness steps. `seed / 3` selects the first partition, so 3,072 consecutive seeds cover all possible
 * partitions.
 */
export function drawWitness({ seed, hosts, durationMs }: { seed: number; hosts: number; durationMs: number }): Drawn[] {
  const random = new SeededRandom(seed * 7 + 9_000_000);
  const pick = <T>(from: readonly T[]) => from[random.below(from.length)]!;
  const span = () => ({ atMs: random.below(durationMs), forMs: 500 + random.below(5_000) });
  const drawn = partition(hosts, Math.floor(seed / 3), { atMs: 2_400 + random.below(500), forMs: 3_500 });
  for (let i = random.below(Math.ceil(durationMs / 4_000)); i > 0; i--)
    drawn.push(...partition(hosts, random.below(2 ** 20), span()));
  for (let i = random.below(3); i > 0; i--) {
    const { atMs, forMs } = span();
    const weather = { lossShare: pick([0, 200, 500]), delayMs: pick([50, 700, 5_000]) };
    drawn.push({ atMs, what: { kind: "witnessWeather", ...weather, forMs } });
  }
  for (let i = random.below(4) - 1; i > 0; i--) {
    const place = { kind: "place", stays: true, asLearner: random.below(2) === 0 } as const;
    const what = pick([place, place, { kind: "witnessSet" }, { kind: "witnessRemove" }] as const);
    drawn.push({ atMs: span().atMs, what });
  }
  return [...drawn, ...holdLock(hosts, durationMs)];
}

/**
 * Returns steps that take a lock and keep renewing its lease at every member, to check that a deposed leader does not
 * renew it.
 */
function holdLock(hosts: number, durationMs: number): Drawn[] {
  const { lease, ttl, grantMs, renewalMs } = lock;
  const drawn: Drawn[] = [
    { atMs: grantMs, what: { kind: "grant", lease, ttl } },
    { atMs: grantMs + 200, what: { ...plainPut, key: "lock", value: "held", lease } },
  ];
  for (let atMs = grantMs + renewalMs; atMs < durationMs; atMs += renewalMs)
    for (let host = 0; host < hosts; host++) drawn.push({ atMs, host, what: { kind: "keepAlive", lease } });
  return drawn;
}

/**
 * Returns the steps of a partition. The bits of `mask` select the links to cut, both among the hosts and between a host
 * and the witness.
 */
function partition(hosts: number, mask: number, { atMs, forMs }: { atMs: number; forMs: number }): Drawn[] {
  const { links, cutOff } = witnessPartition(hosts, mask);
  return [
    { atMs, what: { kind: "partition", links, forMs } },
    { atMs, what: { kind: "witnessCut", hosts: cutOff, forMs } },
  ];
}
