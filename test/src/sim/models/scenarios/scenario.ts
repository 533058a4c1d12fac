/**
 * A scenario is a script of faults and commands with one right outcome. It leads to a state that random faults rarely
 * reach. The seed decides the rest: the IDs, the timeouts, who wins an election, and what a power cut loses.
 */

import assert from "node:assert/strict";
import type { Cluster } from "../../cluster/cluster.ts";

/** A script, which rejects if it has another outcome than its title names. */
export interface Scenario {
  readonly title: string;
  play(seed: number): Promise<void>;
}

/** The scenarios of the files that have been loaded. */
export const declared: Scenario[] = [];

/** The worlds of the scenario that is being played. */
const worlds: Cluster[] = [];

/** Declares a scenario, which must pass with every seed. */
export function test(title: string, script: Scenario["play"]): void {
  const play = async (seed: number) => {
    worlds.length = 0;
    await script(seed);
    for (const { complaints } of worlds.splice(0)) assert.deepEqual(complaints, []);
  };
  declared.push({ title, play });
}

/** Makes a violation in this world fail the current scenario, and returns the world. */
export function checked<World extends Cluster>(world: World): World {
  worlds.push(world);
  return world;
}
