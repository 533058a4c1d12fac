/**
 * Swarm testing (Groce et al., 2012): each seed uses only some kinds of fault, at rates of its own. With all kinds in
 * every schedule, the crashes would cut short what slowness builds up.
 */
import { SeededRandom } from "@etcd-ts/server/testing";
import type { FaultSpec } from "../models/schedule/step.ts";
import { type Dice, type FaultName, faultKinds, faultNames } from "./fault-kinds.ts";

/** The mean simulated time per storm. */
const stormEveryMs = 8_000;
const peerFaults: readonly FaultName[] = ["isolate", "partition", "weather", "moveLeader"];

/** A fault, with its time and the index of its host. */
export interface TimedFault {
  readonly atMs: number;
  readonly host: number;
  readonly what: FaultSpec;
}

/** The kinds of fault that one seed uses. */
export class Swarm {
  readonly #dice: Dice;
  /** Each chosen kind, as many times as its weight. */
  readonly #kinds: FaultName[];

  constructor({ seed, hosts }: { readonly seed: number; readonly hosts: number }) {
    const random = new SeededRandom(seed * 17 + 19_000_000);
    const below = (bound: number) => random.below(bound);
    const pick: Dice["pick"] = (...from) => from[below(from.length)]!;
    this.#dice = { hosts, below, pick };

    const possible = faultNames.filter((name) => hosts > 1 || !peerFaults.includes(name));
    this.#kinds = possible.flatMap((name) => Array<FaultName>(pick(0, 0, 1, 2)).fill(name));
    // Every swarm has a way to end a process.
    this.#kinds.push(...Array<FaultName>(pick(1, 3, 6)).fill(pick("power", "kill", "stop", "cutAfter", "ioError")));
  }

  /** Draws a fault of one of the chosen kinds. */
  fault(): FaultSpec {
    return faultKinds[this.#dice.pick(...this.#kinds)](this.#dice);
  }

  /** Draws the faults that strike at random times. They come in groups that overlap, mostly on one host. */
  storms(durationMs: number): TimedFault[] {
    const { below, pick, hosts } = this.#dice;
    const faults: TimedFault[] = [];

    // A WAL that lags throughout meets every other fault.
    if (this.#kinds.includes("slowWal")) {
      const what = { kind: "slowDisk", only: "wal", delayMs: pick(20, 60, 200), forMs: durationMs } as const;
      faults.push({ atMs: 0, host: below(hosts), what });
    }

    for (let left = 1 + below(Math.ceil((2 * durationMs) / stormEveryMs)); left > 0; left--)
      faults.push(...this.#storm(below(durationMs)));
    return faults.filter(({ atMs }) => atMs < durationMs - 1);
  }

  #storm(startMs: number): TimedFault[] {
    const { below, pick, hosts } = this.#dice;
    const victim = below(hosts);
    const faults: TimedFault[] = [];

    let atMs = startMs;
    for (let left = pick(1, 2, 2, 3, 4); left > 0; left--) {
      const what = this.fault();
      const strikesAll = what.kind === "crash" && below(6) === 0;
      const struck = strikesAll ? Array(hosts).keys() : [pick(victim, victim, below(hosts))];
      for (const host of struck) faults.push({ atMs, host, what });

      // The next fault begins while this one lasts, or during the restart that it causes.
      atMs += below(1 + ("forMs" in what ? what.forMs : 100));
    }
    return faults;
  }
}
