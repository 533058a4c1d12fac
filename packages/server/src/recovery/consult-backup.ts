/** Finds the end of a survivor's continuous backup. It only lists objects, so it needs no encryption key. */
import { type ArchivePoint, Timeline } from "../backup/archive/index.ts";
import { within } from "../lib/wait.ts";
import type { Clock, ObjectStore } from "../ports/index.ts";
import type { Survivor } from "./survivor.ts";

const timeoutMs = 10_000;

/** The newest archived point, or the reason why it is unknown. */
export type BackupFinding = ArchivePoint | Error;

/** Returns the end of the survivor's timeline in `store`; undefined if the cluster has no backup. Never rejects. */
export async function consultBackup(
  clock: Clock,
  { survivor, store }: { readonly survivor: Survivor; readonly store: ObjectStore | undefined },
): Promise<BackupFinding | undefined> {
  const { timeline } = survivor;
  if (store === undefined) return timeline === undefined ? undefined : new Error("--backup-url is not set");
  if (timeline === undefined) return new Error("this member's store names no timeline");

  const end = new Timeline(store, timeline).end().then(
    (point) => point ?? new Error(`${store.url} has nothing of timeline ${timeline}`),
    (error: Error) => error,
  );
  return (
    (await within(clock, timeoutMs, end)) ?? new Error(`${store.url} did not respond within ${timeoutMs / 1_000} s`)
  );
}
