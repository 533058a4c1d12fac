/** Compares restores from a timeline with the reference model, as the timeline is and after it has lost an object. */
import { KeyValue, RangeRequest } from "@etcd-ts/proto";
import {
  ArchiveError,
  isArchiveDamage,
  isHeartbeatName,
  MemoryArchive,
  restorableRanges,
  type SeededRandom,
} from "@etcd-ts/server/testing";
import type { Complain } from "../../checks/bugs.ts";
import type { Excuse, Excuses } from "../../checks/excuses.ts";
import type { History } from "../../checks/v3/history.ts";
import type { AppliedTime } from "./archive-checks.ts";

/** The state that a restore produces. */
export type RestoredState = Awaited<ReturnType<MemoryArchive["restore"]>>["state"];

/** A timeline at the end of a schedule, and what the clients of that schedule saw. */
export interface RestoreSubject {
  readonly archive: MemoryArchive;
  readonly timeline: string;
  readonly lastRevision: number;
  readonly history: History;
  readonly random: SeededRandom;
  readonly complain: Complain;
}

/**
 * Maximum number of old revisions to keep (`historyMax`), which every second restore sets. Further history may be
 * dropped, as in a restore with a revision bump.
 */
const droppedHistoryMax = 4;
const everything = RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });

/** The number of random revisions that `checkRevisions` tries. */
export const revisionsChecked = 8;
const timesChecked = 4;

const tooEarly: Excuse = {
  name: "restore to before the oldest snapshot",
  errorClass: ArchiveError,
  message: /before the oldest/,
};
const inGap: Excuse = { name: "restore into a gap", errorClass: ArchiveError, message: /^the archive has a gap/ };

/** Restores random revisions, and returns how many were restorable. Rejects if one is refused without an excuse. */
export async function checkRevisions(
  { archive, timeline, lastRevision, history, random, complain }: RestoreSubject,
  { excuses, mayHaveGaps }: { excuses: Excuses; mayHaveGaps: boolean },
): Promise<number> {
  let restoredCount = 0;
  for (let count = 0; count < revisionsChecked; count++) {
    const toRevision = 1 + random.below(lastRevision);
    const historyMax = count % 2 === 0 ? undefined : droppedHistoryMax;
    const point = await archive.restore({ timeline, toRevision }, historyMax).catch((error: Error) => {
      if (!excuses.accept(error, mayHaveGaps ? [tooEarly, inGap] : [tooEarly])) throw error;
    });
    if (point === undefined) continue;

    restoredCount++;
    if (keysOf(point.state) !== modelAt(history, toRevision)) complain(`revision ${toRevision} differs from the model`);
  }
  return restoredCount;
}

/**
 * Deletes a random object from a copy of the archive. A restore to the end of each range that is still listed must give
 * the model's keys. It may be refused only if a part of a snapshot is missing, which a listing does not show.
 */
export async function checkAfterLoss({ archive, timeline, history, random, complain }: RestoreSubject): Promise<void> {
  const names = archive.names("").filter((name) => name.startsWith(timeline) && !isHeartbeatName(name));
  const lost = names[random.below(names.length)];
  const copy = without(archive, lost);

  const overview = (await copy.timelines()).find((one) => one.timeline.path === timeline);
  for (const { end } of overview === undefined ? [] : await restorableRanges(overview)) {
    const subject = `without ${lost}, the listed entry ${end.index}`;
    const point = await copy.restore({ timeline, toIndex: end.index }).catch((error: Error) => {
      if (!isArchiveDamage(error)) throw error;
      if (!lost?.endsWith(".part")) complain(`${subject} is refused: ${error.message}`);
    });
    if (point !== undefined && keysOf(point.state) !== modelAt(history, end.revision))
      complain(`${subject} differs from the model`);
  }
}

/**
 * Restores random times. The result has no entry that was first applied later, and all whose stamps are earlier unless
 * there is a warning.
 */
export async function checkTimes(subject: RestoreSubject, applied: readonly AppliedTime[]): Promise<void> {
  const { archive, timeline, random, complain } = subject;
  const overview = (await archive.timelines()).find((one) => one.timeline.path === timeline)!;
  const segments = await overview.timeline.listSegments(0);
  const stamps = (await Promise.all(segments.map((one) => overview.timeline.read(one)))).flatMap((one) => one.stamps);
  const fromMs = overview.checkpoints[0]!.timeMs;
  const candidates = stamps.filter(({ timeMs }) => timeMs > fromMs);

  for (let count = 0; count < timesChecked && applied.length > 0 && candidates.length > 0; count++) {
    const toTimeMs = candidates[random.below(candidates.length)]!.timeMs - random.below(2);
    const { point } = await archive.restore({ timeline, toTimeMs });

    const appliedIndex = applied.findLast(({ wallMs }) => Math.floor(wallMs) <= toTimeMs)?.index ?? 0;
    if (point.index > appliedIndex) complain(`the restore to ${toTimeMs} has the later entry ${point.index}`);

    const laterIndex = Math.min(...stamps.flatMap(({ index, timeMs }) => (timeMs > toTimeMs ? index : [])));
    const owedIndex = Math.max(...stamps.flatMap(({ index }) => (index < laterIndex ? index : [])));
    if (point.index < owedIndex) complain(`the restore to ${toTimeMs} lacks the earlier entry ${owedIndex}`);
  }
}

/**
 * Deletes a random segment from a copy of the archive. A restore of the newest point must then refuse, warn, or have
 * all that the last heartbeat reports. `verify` may pass only if each listed range still reaches the next.
 */
export async function checkLossIsReported({ archive, timeline, random, complain }: RestoreSubject): Promise<void> {
  const segments = archive.names(".segment").filter((name) => name.startsWith(timeline));
  const lost = segments.at(-1 - random.below(random.below(2) === 0 ? 4 : Math.max(1, segments.length)));
  const copy = without(archive, lost);
  const overview = (await copy.timelines()).find((one) => one.timeline.path === timeline)!;

  const replay = await copy.restore({ timeline }).catch(unlessDamage);
  if (replay !== undefined && replay.point.index < overview.heartbeat!.complete.index && copy.warnings.length === 0)
    complain(`without ${lost}, a restore silently ends at entry ${replay.point.index}`);

  const hasGap = (await restorableRanges(overview)).some(({ endsInGap }) => endsInGap);
  if (hasGap && (await copy.verify(timeline).catch(unlessDamage)) !== undefined)
    complain(`without ${lost}, verify overlooks a gap`);
}

function without(archive: MemoryArchive, lost: string | undefined): MemoryArchive {
  const copy = new MemoryArchive();
  for (const [name, bytes] of archive.objects) if (name !== lost) copy.objects.set(name, bytes);
  return copy;
}

function unlessDamage(error: unknown): undefined {
  if (!isArchiveDamage(error)) throw error;
}

/** Returns a store's keys, with their values, revisions and leases, as comparable text. */
export function keysOf({ store }: Pick<RestoredState, "store">): string {
  const { kvs } = store.range(everything) as { kvs: Uint8Array[] };
  const pairs = kvs.map((bytes) => KeyValue.decode(bytes));
  return pairs
    .map(({ key, value, modRevision, lease }) => `${latin1(key)}=${latin1(value)}@${modRevision}/${lease}`)
    .sort()
    .join();
}

const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");

function modelAt({ observer }: History, toRevision: number): string {
  const keys = new Map<string, string>();
  for (const { revision, key, kv } of observer.told.flatMap((told) => (told.kind === "events" ? told.events : []))) {
    if (revision > toRevision) break;
    if (kv === undefined) keys.delete(key);
    else keys.set(key, `${key}=${kv.value}@${kv.modRevision}/${kv.lease}`);
  }
  return [...keys.values()].sort().join();
}
