/**
 * Finds the default timeline of an archive without production records, from the marks that releases before 2.0 have
 * left in its heartbeats.
 */

import type { Heartbeat, TimelineReason } from "./heartbeat.ts";
import type { ArchivePoint } from "./object-names.ts";
import { recordFor, type Standing, type TimelineFacts } from "./production.ts";

interface Marked extends TimelineFacts {
  readonly heartbeat: Heartbeat | undefined;
  readonly checkpoints: readonly ArchivePoint[];
  readonly end: ArchivePoint;
  readonly completeAtMs: number;
}

/** A timeline that began for another reason beside a running cluster needed an operator's choice. */
const outlivable: readonly (TimelineReason | undefined)[] = ["bootstrap", "restore", "forced", "divergence"];

/** Returns the standing of a timeline. Each that no other has beaten gets a record with the number 0. */
export function unrecordedStanding(one: Marked, all: readonly Marked[]): Standing {
  const losses = all.filter((other) => other !== one).map((other) => lossAgainst(one, other));
  const isCandidate = one.heartbeat?.header.needsRecord !== true || one.heldNumber > 0;
  if (isCandidate && losses.every((loss) => loss === undefined)) {
    const record = { ...recordFor(one, [], { origin: "renewal" }), number: 0 };
    return { record, wasProduction: false, settledIndex: undefined };
  }

  const ends = losses.filter((loss) => typeof loss === "number");
  return { record: undefined, wasProduction: false, settledIndex: ends.length > 0 ? Math.max(...ends) : undefined };
}

/** Returns the end up to which `other` has replaced `one`, or that it has outlived it; undefined for neither. */
function lossAgainst(one: Marked, other: Marked): number | "outlived" | undefined {
  const own = one.heartbeat?.header;
  const theirs = other.heartbeat?.header;

  const ownChoice = own?.choice?.over.includes(other.path) ? own.choice.number : 0;
  const theirChoice = theirs?.choice?.over.includes(one.path) ? theirs.choice.number : 0;
  if (theirChoice > ownChoice)
    return theirs?.choice?.ends?.find(({ timeline }) => timeline === one.path)?.index ?? one.end.index;
  if (ownChoice > 0 || own?.outlived.includes(other.path)) return undefined;

  if (theirs?.outlived.includes(one.path)) {
    const isOwnKeyChange = one.reason === "key change" && one.parent?.timeline === other.path;
    return isOwnKeyChange || outlivable.includes(one.reason) ? "outlived" : undefined;
  }

  // Releases before 1.0 wrote no heartbeats, so only the times of the objects relate their timelines.
  const isReplaced =
    theirs === undefined
      ? other.parent?.timeline === one.path && one.completeAtMs <= (other.checkpoints[0] ?? other.end).timeMs
      : theirs.supersedes.some(
          ({ timeline, beat, index }) =>
            timeline === one.path && (one.heartbeat?.beat ?? 0) <= beat && one.end.index <= index,
        );
  return isReplaced ? one.end.index : undefined;
}
