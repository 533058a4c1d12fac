/**
 * Removes from the v3 history the revisions lost by `--force-new-cluster`, after checking that none of them had to
 * survive.
 */

import type { CrashKind } from "../../cluster/simulated-host.ts";
import type { AnyCall, History, Told, WatchLog } from "./history.ts";

/** Identifies the last process run of the surviving host before its restart with `--force-new-cluster`. */
export interface LastLife {
  readonly host: number;
  readonly life: number;
  readonly endMs: number;
  readonly how: CrashKind;
}

/** Time after a write's response within which its commit index becomes durable, even across a power cut. */
const knownAfterMs = 1_000;

/**
 * Returns whether a write must survive `--force-new-cluster`: the survivor's last process acknowledged it, and had time
 * to persist the commit index.
 */
export function mustSurvive(
  { host, life, returnedMs }: { readonly host: number; readonly life: number; readonly returnedMs: number },
  last: LastLife,
): boolean {
  if (host !== last.host || life !== last.life) return false;
  return last.how === "stop" || returnedMs <= last.endMs - knownAfterMs;
}

/** Returns whether a process run belongs to the old cluster, before the restart with `--force-new-cluster`. */
export function isBefore({ host, life }: { readonly host: number; readonly life: number }, last: LastLife): boolean {
  return host !== last.host || life <= last.life;
}

/** Removes everything above a revision from the history. Returns violations for writes that should have survived. */
export function forgetRevisions(history: History, last: LastLife & { readonly revision: number }): string[] {
  const isLost = (call: AnyCall) => isBefore(call, last) && (call.response?.header?.revision ?? 0) > last.revision;
  const complaints = history.calls
    .filter((call) => isLost(call) && mustSurvive(call, last))
    .map(({ kind, step }) => `a forced start lost ${kind} of step ${step}, which this member had answered`);
  replace(history.calls, (call) => (isLost(call) ? undefined : call));
  for (const log of [history.observer, ...history.watches]) forgetTold(log, last.revision);
  return complaints;
}

function forgetTold({ told }: WatchLog, revision: number): void {
  replace(told, (one): Told | undefined => {
    if (one.revision <= revision || one.kind === "compacted") return one;
    if (one.kind !== "events") return undefined;
    const events = one.events.filter((event) => event.revision <= revision);
    return events.length === 0 ? undefined : { ...one, events, revision: events.at(-1)!.revision };
  });
}

/** Replaces each item in place with the result of `by`, and removes the item if that result is undefined. */
export function replace<T>(all: T[], by: (one: T) => T | undefined): void {
  const kept = all.map(by).filter((one) => one !== undefined);
  all.length = 0;
  for (const one of kept) all.push(one as T);
}
