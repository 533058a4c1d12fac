/** The table of the independent kinds of fault. Each row draws one fault of its kind. */
import type { FaultSpec, Step } from "../models/schedule/step.ts";

/** A source of random choices, and the size of the cluster. */
export interface Dice {
  readonly hosts: number;
  below(bound: number): number;
  pick<const T>(...from: readonly T[]): T;
}

const downMs = ({ below, pick }: Dice) => pick(0, below(50), below(50), 500 + below(4_000));
const slowness = ({ below, pick }: Dice) => ({ delayMs: 5 + below(400), forMs: 1 + below(pick(300, 4_000)) });

/** The kinds of fault, by name. */
export const faultKinds = {
  power: (dice) => ({ kind: "crash", how: "power", downMs: downMs(dice) }),
  kill: (dice) => ({ kind: "crash", how: "kill", downMs: downMs(dice) }),
  stop: (dice) => ({ kind: "crash", how: "stop", downMs: downMs(dice) }),
  cutAfter: ({ below, pick }) => ({ kind: "cutAfter", operations: 1 + below(pick(2, 16, 40)) }),
  ioError: ({ below, pick }) => ({ kind: "ioError", operations: 1 + below(pick(4, 4, 12)) }),
  fullDisk: ({ below }) => ({ kind: "fullDisk", forMs: 200 + below(2_000) }),
  slowDisk: (dice) => ({ kind: "slowDisk", ...slowness(dice) }),
  slowWal: (dice) => ({ kind: "slowDisk", only: "wal", ...slowness(dice), delayMs: dice.pick(50, 400, 2_000) }),
  slowStore: (dice) => ({ kind: "slowDisk", only: "store", ...slowness(dice) }),
  slowCpu: ({ below }) => ({ kind: "slowCpu", turnMs: 1 + below(8), forMs: 200 + below(3_000) }),
  pause: ({ below }) => ({ kind: "pause", forMs: 50 + below(4_000) }),
  jump: ({ below }) => ({ kind: "jump", byMs: below(20_000) - 10_000 }),
  isolate: ({ below, pick }) => ({
    kind: "isolate",
    direction: pick("both", "both", "in", "out"),
    forMs: below(3_000),
  }),
  partition: (dice) => ({ kind: "partition", links: drawLinks(dice), forMs: 200 + dice.below(6_000) }),
  weather: ({ below, pick }) => ({
    kind: "weather",
    weather: { lossShare: pick(0, 20, 200, 500), duplicateShare: pick(0, 100), delayMs: pick(0, 20, 300) },
    forMs: 200 + below(6_000),
  }),
  moveLeader: ({ below, hosts }) => ({ kind: "moveLeader", to: below(hosts) }),
} satisfies Record<string, (dice: Dice) => FaultSpec>;

/** The name of a kind of fault. */
export type FaultName = keyof typeof faultKinds;

/** The names of all kinds of fault. */
export const faultNames = Object.keys(faultKinds) as FaultName[];

/** Returns the kind of fault that a step injects, or undefined for any other step. */
export function faultNameOf(what: Step["what"]): FaultName | undefined {
  if (what.kind === "crash") return what.how;
  if (what.kind === "slowDisk" && what.only !== undefined) return what.only === "wal" ? "slowWal" : "slowStore";
  return faultNames.find((name) => name === what.kind);
}

/** Returns the links of a two-sided partition, in one or both directions. Sometimes one host reaches both sides. */
function drawLinks({ hosts, below }: Dice): [number, number][] {
  const side = Array.from({ length: hosts }, () => below(2));
  const bridge = below(3) === 0 ? below(hosts) : -1;
  const isOneWay = below(3) === 0;

  const links: [number, number][] = [];
  for (let from = 0; from < hosts; from++) {
    for (let to = 0; to < hosts; to++) {
      if (side[from] === side[to] || from === bridge || to === bridge) continue;
      if (!isOneWay || side[from] === 0) links.push([from, to]);
    }
  }
  return links;
}
