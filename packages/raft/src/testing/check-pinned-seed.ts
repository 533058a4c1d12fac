/** Pinned seeds for tests that need a random schedule in which something rare happens, such as the detection of a deliberate bug. */

/** A seed that is known to show an effect, and how to look for that effect. */
export interface PinnedSeed {
  readonly seed: number;
  /** The highest seed to try if `seed` no longer shows the effect. */
  readonly seedsMax: number;
  /** Runs the schedule of a seed, and returns whether the effect occurred. */
  shows(seed: number): boolean | Promise<boolean>;
}

/**
 * Runs the pinned seed. If a change of the code has made it stale, searches from seed 1 and prints the new pin as a diagnostic of
 * the test. Rejects if no seed shows the effect.
 */
export async function checkPinnedSeed(
  test: { readonly name: string; diagnostic(message: string): void },
  pin: PinnedSeed,
): Promise<void> {
  if (await pin.shows(pin.seed)) return;

  for (let seed = 1; seed <= pin.seedsMax; seed++) {
    if (seed === pin.seed || !(await pin.shows(seed))) continue;
    test.diagnostic(`stale pin: replace seed ${pin.seed} with ${seed} in "${test.name}"`);
    return;
  }
  throw new Error(`neither the pinned seed ${pin.seed} nor any seed up to ${pin.seedsMax} shows the expected effect`);
}
