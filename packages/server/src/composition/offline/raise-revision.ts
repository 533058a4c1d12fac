/** Raises the revision of a restore that has no `--bump-revision` (ADR 0036). */

import { journalRevisionAbove } from "../../features/journal/index.ts";
import { recordRecovery, requestBump, revisionAbove, revisionBump } from "../../features/recovery/index.ts";
import type { RestoreOptions } from "../../member/index.ts";
import type { OfflinePorts } from "./offline-ports.ts";

/** The member to restore, and how its revision rises beyond `revisionBump`. */
export interface RestoreSettings extends RestoreOptions {
  /**
   * `atStart` leaves the raise to the restored cluster, because the stores of members that are restored one by one must
   * not depend on the time. `forJournal` raises at once, because a journal is restored only once.
   */
  readonly raise?: "atStart" | "forJournal" | undefined;
}

/** Returns the options of a restore that raises as `settings` ask, above the highest revision that an archive shows. */
export function withRaise(
  { disk, clock }: Pick<OfflinePorts, "disk" | "clock">,
  { raise, ...options }: RestoreSettings,
  archivedRevision = 0,
): RestoreOptions {
  switch (raise) {
    case undefined:
      return options;

    case "forJournal": {
      const revisionAfter = (from: number) => journalRevisionAbove(clock.wallMs(), from, archivedRevision);
      return { ...options, revisionBump, recovery: { revisionAfter, record: recordRecovery } };
    }

    case "atStart": {
      // The request names its target less one bump, which a member of release 1.6 adds too.
      const knownRevision = revisionAbove(clock.wallMs(), archivedRevision) - revisionBump;
      const request = { knownRevision, yieldsToCompat: options.revisionBump === 0 };
      const finish = (restoredRevision: number) => requestBump(disk, options.dataDir, { ...request, restoredRevision });
      return { ...options, finish };
    }
  }
}
