/** The problems that a member reports while it does not upload. */

import type { Target } from "./target.ts";
import { missingKeyProblem } from "./uploader.ts";

/** Returns why a member with these keys cannot continue a timeline; undefined if it can. */
export function keyProblemOf(timelineKey: string, ids: readonly string[]): string | undefined {
  if (timelineKey === "" || ids.includes(timelineKey)) return undefined;
  if (ids.length === 0) return missingKeyProblem;
  return (
    `the archive is encrypted with key ${timelineKey}, ` +
    `which is not in this member's --backup-key-file (${ids.join(", ")})`
  );
}

/** Returns the problem of a timeline that another member uploads, as far as its heartbeats show it. */
export function standbyProblem({ heartbeats, progress }: Target, keyProblem: string | undefined): string | undefined {
  const { newest, isOverdue } = heartbeats;
  if (keyProblem !== undefined) return keyProblem;
  if (newest === undefined || isOverdue) return "no member has written a heartbeat to the archive recently";
  if (newest.notice !== undefined)
    return "another cluster or an operator has changed the archive, and the uploader has not checked it yet";
  return newest.problem || progress.problem;
}
