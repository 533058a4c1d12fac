/**
 * The intervals by which members on both sides of a quorum recovery rely on each other's use of the witness (ADR 0033).
 */
import { assert } from "../../lib/assert.ts";

/** The interval between checks of the witness, and of each old witness. Each check costs one small write. */
export const checkIntervalMs = 10_000;

/**
 * The time within which a running member renews its token and reads the record. A recovery watches the tokens this long
 * to see who runs, and the chosen side pauses its writes this long, so that the other side stops first.
 */
export const signOfLifeMs = 15_000;

/**
 * How long after its last quorum a member still counts as part of it. The members read a fence up to one check apart.
 */
export const quorumMemoryMs = 15_000;

assert(checkIntervalMs < signOfLifeMs, "a running member checks the witness while a recovery watches");
assert(checkIntervalMs < quorumMemoryMs, "every member of a quorum finds a fence while it remembers that quorum");
