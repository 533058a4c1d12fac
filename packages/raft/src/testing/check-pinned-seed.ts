/**
 * Pinned seeds for tests that need a random schedule in which something rare happens, such as the detection of a
 * deliberate bug.
 */

/** A random seed that is known to trigger a certain behaviour in a test, and the way to check for that behaviour. */
export interface PinnedSeed {
  readonly seed: number;
  /** The highest seed to try if `seed` no longer triggers the expected behaviour. */
  readonly seedsMax: number;
  /** Runs the simulation with a seed, and returns whether the expected behaviour occurred. */
  shows(seed: number): boolean | Promise<boolean>;
}

/**
 * Runs the pinned seed. If a code change has made that seed stop showing the effect, searches for another one from seed
 * 1 on, and prints it as a test diagnostic. Rejects if no seed shows the effect.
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
