/** Measures the peak memory and disk use of a day, and compares them with those of the last release. */
import { existsSync } from "node:fs";
import { processFigures, usedBytesBelow } from "../../../harness/index.ts";
import type { Consumer } from "./day.ts";
import type { Difference } from "./verdict.ts";

const mib = 2 ** 20;
const ratioMax = 1.25;
const sampleMs = 500;

/**
 * Everything that is measured, with the step by which two runs of one build can differ. V8 doubles its two semi-spaces
 * from 16 to 32 MiB, and files grow by a few MiB at a time.
 */
const stepBytes = {
  "memory of a member": 32 * mib,
  "memory of the proxy": 32 * mib,
  "disk use of a member": 4 * mib,
  "disk use of the proxy": 4 * mib,
};

/** The peak of each resource in bytes. Of several members, the one that needed the most counts. */
export type Costs = Record<keyof typeof stepBytes, number>;

/** Samples the consumers from its creation until `stop`. */
export class CostMeter {
  readonly #peaks = Object.fromEntries(Object.keys(stepBytes).map((name) => [name, 0])) as Costs;
  readonly #consumers: () => readonly Consumer[];
  readonly #timer = setInterval(() => this.#sample(), sampleMs);

  constructor(consumers: () => readonly Consumer[]) {
    this.#consumers = consumers;
  }

  /** Takes a last sample, and returns the peaks. */
  stop(): Costs {
    clearInterval(this.#timer);
    this.#sample();
    return this.#peaks;
  }

  #sample(): void {
    for (const { kind, pid, dataDir } of this.#consumers()) {
      this.#record(`memory of ${kind}`, processFigures(pid).peakRssBytes);
      if (existsSync(dataDir)) this.#record(`disk use of ${kind}`, usedBytesBelow(dataDir));
    }
  }

  #record(name: keyof Costs, bytes: number): void {
    this.#peaks[name] = Math.max(this.#peaks[name], bytes);
  }
}

/** Returns the resources of which the judged build needs over 1.25 times the release's peak, and over one step more. */
export function findExcesses(judged: Costs, release: Costs): Difference[] {
  return (Object.keys(stepBytes) as (keyof Costs)[])
    .filter((name) => judged[name] > Math.max(release[name] * ratioMax, release[name] + stepBytes[name]))
    .map((name) => ({
      subject: name,
      detail: `${inMib(judged[name])}, against ${inMib(release[name])} on the last release`,
      isIntended: false,
    }));
}

/** Returns all peaks as one line. */
export function describeCosts(costs: Costs): string {
  return Object.entries(costs)
    .map(([name, bytes]) => `${name} ${inMib(bytes)}`)
    .join(", ");
}

function inMib(bytes: number): string {
  return `${Math.round(bytes / mib)} MiB`;
}
