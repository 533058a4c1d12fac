/**
 * Tracks which revisions were possible at each time: once a client has seen a revision, every later linearizable
 * request must see it. Provides the minimum revision for each call, and the earliest time at which a revision was known
 * to exist.
 */
import type { History } from "./history.ts";

interface Sighting {
  readonly at: number;
  readonly revision: number;
}

/** All observations of revisions, in chronological order. */
export class Timeline {
  readonly #observations: Sighting[];
  /** The highest revision seen up to and including the observation at the same position in `#observations`. */
  readonly #highest: number[] = [];

  constructor(history: History) {
    this.#observations = sightingsOf(history).sort((a, b) => a.at - b.at);
    let highest = 1;
    for (const { revision } of this.#observations) {
      highest = Math.max(highest, revision);
      this.#highest.push(highest);
    }
  }

  /** Returns the highest revision that any client had seen before the sequence number `at`. */
  seenBefore(at: number): number {
    let low = 0;
    let high = this.#observations.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#observations[middle]!.at < at) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? 1 : this.#highest[low - 1]!;
  }

  /** Returns the sequence number at which a client first saw this revision or a later one, or Infinity if none did. */
  firstSeen(revision: number): number {
    let low = 0;
    let high = this.#highest.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#highest[middle]! < revision) low = middle + 1;
      else high = middle;
    }
    return this.#observations[low]?.at ?? Number.POSITIVE_INFINITY;
  }
}

function sightingsOf({ calls, observer, watches }: History): Sighting[] {
  const sightings: Sighting[] = [];
  for (const { response, returnedAt } of calls) {
    const revision = response?.header?.revision ?? 0;
    if (revision > 0) sightings.push({ at: returnedAt, revision });
  }
  for (const { told } of [observer, ...watches]) {
    for (const each of told) {
      if (each.kind === "compacted") continue;
      sightings.push({ at: each.at, revision: each.revision });
    }
  }
  return sightings;
}
