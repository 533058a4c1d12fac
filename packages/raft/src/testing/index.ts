/** Test support that every package shares. It is here because this package depends on no other. */
export { checkPinnedSeed } from "./check-pinned-seed.ts";
export { SeededRandom } from "./seeded-random.ts";
