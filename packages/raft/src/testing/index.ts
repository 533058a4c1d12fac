/** Test helpers that all packages share. They are in the raft package because it depends on no other package. */
export { checkPinnedSeed } from "./check-pinned-seed.ts";
export { SeededRandom } from "./seeded-random.ts";
