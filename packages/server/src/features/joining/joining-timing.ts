/** The intervals of this folder that depend on each other, and the timeout of a start's work on the backup. */
import { assert } from "../../lib/assert.ts";
import { within } from "../../lib/wait.ts";
import type { Clock } from "../../ports/index.ts";

/**
 * The timeout of a status request before a start. It is short, because a restart must not depend on the peers being up.
 */
export const surveyMs = 2_000;

/**
 * How long a start waits for the end of the backup. It is short, because a restart must not depend on the backup.
 */
export const backupCheckMs = 5_000;

/** How long it then waits for the other timelines, if the backup has responded and one of them is new. */
export const timelinesCheckMs = 60_000;

/**
 * How often a waiting server compares, and stores even an unchanged comparison. `etcdutl recover` allows `settleMs` for
 * a change to show, and takes the server for stopped after `staleMs`.
 */
export const comparisonTiming = { pollMs: 1_000, settleMs: 6_000, refreshMs: 5_000, staleMs: 30_000 } as const;

/**
 * How long a member must be unreachable before a joiner at another address may take its name, or before a dead learner
 * is removed.
 */
export const goneAfterMs = 30_000;

/**
 * The maximum time between two checks of an unreachable member. After a longer gap, its unreachable time starts again
 * from 0.
 */
export const checkGapMsMax = 15_000;

/**
 * Returns the pause after a round of requests. It is shorter for the first rounds, when the peers are usually starting
 * too.
 */
export function pauseMsAfter(round: number): number {
  return round < 20 ? 250 : 1_000;
}

/** Settles like `work`, or rejects after `timeoutMs`. */
export async function beforeTimeout<Value>(clock: Clock, timeoutMs: number, work: Promise<Value>): Promise<Value> {
  const result = await within(
    clock,
    timeoutMs,
    work.then((value) => ({ value })),
  );
  if (result === undefined) throw new Error(`no response within ${timeoutMs} ms`);
  return result.value;
}

const comparisonMs = comparisonTiming.pollMs + 2 * surveyMs;
assert(comparisonMs < comparisonTiming.settleMs, "the tool awaits a comparison, even if peers do not respond");
assert(comparisonTiming.refreshMs + 2 * comparisonMs < comparisonTiming.staleMs, "a slow comparison is not a stop");
assert(pauseMsAfter(Number.POSITIVE_INFINITY) < checkGapMsMax, "the requests of a joiner count as consecutive checks");
assert(checkGapMsMax < goneAfterMs, "a member is replaced only after several checks");
