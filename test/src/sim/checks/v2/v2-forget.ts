/**
 * Removes from the v2 history the indexes that `--force-new-cluster` has lost. The survivor's tree first diverges from
 * the old cluster's at the index at which it removed the other members, because a member removal is a v2 event too.
 */

import { show } from "../v3/answers.ts";
import { isBefore, type LastLife, mustSurvive, replace } from "../v3/forget-revisions.ts";
import type { V2Dump, V2History } from "./v2-history.ts";
import { withoutTtl } from "./v2-log.ts";

const ofMembers = "/0/";

/**
 * Removes from the history everything after the last index that survived `--force-new-cluster`. `now` is the survivor's
 * tree. Returns violations for lost writes that should have survived.
 */
export function forgetIndexes(history: V2History, last: LastLife, now: V2Dump): string[] {
  const index = survivingIndex(
    history.dumps.filter((dump) => isBefore(dump, last)),
    now,
  );
  const isLost = (one: { host: number; life: number; index?: number | undefined }) =>
    isBefore(one, last) && (one.index ?? 0) > index;
  const complaints = history.calls
    .filter((call) => isLost(call) && mustSurvive(call, last))
    .map(({ step, index: at }) => `a forced start lost index ${at} of step ${step}, which this member had answered`);
  replace(history.calls, (call) => (isLost(call) ? undefined : call));
  replace(history.samples, (sample) => (isLost(sample) ? undefined : sample));
  replace(history.dumps, (dump) => (isLost(dump) ? shortened(dump, index) : dump));
  replace(history.watches, (watch) => {
    if (!isBefore(watch, last)) return watch;
    if ((watch.startIndex ?? 0) > index) return undefined;
    const told = watch.told.filter(({ event }) => (event.node?.modifiedIndex ?? 0) <= index);
    return { ...watch, told };
  });
  history.dumps.push(now);
  return complaints;
}

/**
 * Returns the last v2 index up to which the events in the old cluster's dumps match those in the survivor's dump,
 * `now`.
 */
function survivingIndex(dumps: readonly V2Dump[], now: V2Dump): number {
  const before = new Map<number, string>();
  for (const { events } of dumps) {
    for (const event of events) before.set(event.node?.modifiedIndex ?? 0, show(withoutTtl(event)));
  }
  let index = Math.max(0, now.index - now.events.length);
  for (const event of now.events) {
    const known = before.get(index + 1);
    // A membership event that is in no sample of the old cluster was created by `--force-new-cluster`.
    const isNew = known === undefined && event.node?.key?.startsWith(ofMembers) === true;
    if (isNew || (known !== undefined && known !== show(withoutTtl(event)))) break;
    index++;
  }
  return index;
}

function shortened(dump: V2Dump, index: number): V2Dump {
  const events = dump.events.filter(({ node }) => (node?.modifiedIndex ?? 0) <= index);
  return { ...dump, index, events, root: undefined, calm: false };
}
