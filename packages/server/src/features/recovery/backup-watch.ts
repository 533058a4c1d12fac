/**
 * The gate of an empty start with `--bootstrap-from-backup`: whatever the source of the data, it first reads the
 * cluster's own backup. It only reads, so it cannot disturb a cluster that writes there. Such a cluster shows by its
 * heartbeats, which takes watching for a while.
 */

import { AssertionError } from "../../lib/assert.ts";
import type { Clock, ObjectStore } from "../../ports/index.ts";
import {
  chooseTimeline,
  currentTimelines,
  findTimelines,
  hostOf,
  isArchiveDamage,
  overdueMsOf,
  type Place,
  type TimelineOverview,
  whyUndecided,
} from "../backup/archive/index.ts";
import type { BackupOptions } from "../backup/index.ts";
import { highestRevisionIn, revisionAbove } from "./recovery-record.ts";
import { timelinesRestoredBy, whyReplicaIsSpent, whyRestoreIsSpent } from "./standing-sources.ts";

/** The source of an empty cluster's data, as its configuration names it. */
export type EmptyStartSource =
  | { readonly kind: "backup" }
  /** The chart's `restore.url`. `isOwnBackup` means the newest point of the cluster's own backup. */
  | { readonly kind: "named"; readonly digest: string; readonly isOwnBackup: boolean }
  | { readonly kind: "primary"; readonly timeline: string | undefined; open(): Promise<ObjectStore> };

/** The restore that the gate allows. A named one gets the highest revision of the cluster's own backup. */
export type AllowedRestore =
  | { readonly from: "backup" }
  | { readonly from: "named"; readonly knownRevision: number; readonly isRepeated: boolean };

/** The end of an archive. Members compare `key`, which is empty if it has no data, and show `text`. */
export interface ArchiveEnd {
  readonly key: string;
  readonly text: string;
}

/**
 * The verdict of the gate. `empty` allows a bootstrap. `watched` lasts until it is known whether a cluster still writes
 * the default timeline. The detail of `undecided` is a whole reason, with the commands that decide.
 */
export type BackupState =
  | { readonly kind: "empty" }
  /** All members must agree on `end`. */
  | { readonly kind: "restorable"; readonly end?: ArchiveEnd }
  | { readonly kind: "watched" | "written" | "undecided" | "unreachable" | "damaged"; readonly detail: string };

/** The shortest watch, which outlasts a handover between two uploaders. */
const watchMsMin = 15_000;
/** How long a cluster that was seen writing must be silent. Its restart must not hand its backup to another cluster. */
const outageMsMax = 600_000;

/** Watches one archive. Call `examine` repeatedly. */
export class BackupWatch {
  /** The restore to which the last verdict `restorable` refers. */
  allowed: AllowedRestore = { from: "backup" };
  readonly #clock: Clock;
  readonly #store: ObjectStore;
  readonly #host: string | undefined;
  readonly #source: EmptyStartSource;
  /** The default timeline and its end, and since when every read has found them. */
  #last: { readonly path: string; readonly end: string; readonly sinceMs: number } | undefined;
  /** The timeline that a cluster was seen writing. */
  #writtenPath: string | undefined;
  #hadOutage = false;

  constructor(clock: Clock, { store, uploader }: Pick<BackupOptions, "store" | "uploader">, source: EmptyStartSource) {
    this.#clock = clock;
    this.#store = store;
    this.#host = hostOf(uploader);
    this.#source = source;
  }

  /** Reads the archive, and returns the verdict for members with these peer URLs. A failure of a store is one too. */
  async examine(peerUrls: readonly (readonly string[])[]): Promise<BackupState> {
    try {
      const all = await findTimelines(this.#store);
      const state = await this.#judge(all, { peerUrls: peerUrls.flat(), host: this.#host });
      return state.kind === "restorable" ? { ...state, end: endOf(all) } : state;
    } catch (error) {
      if (error instanceof AssertionError) throw error;

      // The outage may silence a running cluster too.
      this.#last = undefined;
      this.#hadOutage = true;
      return { kind: isArchiveDamage(error) ? "damaged" : "unreachable", detail: (error as Error).message };
    }
  }

  /** Returns the end, by which members see whether they read the same archive. Rejects if the store fails. */
  async readEnd(): Promise<ArchiveEnd> {
    return endOf(await findTimelines(this.#store));
  }

  async #judge(all: readonly TimelineOverview[], askers: Place): Promise<BackupState> {
    const source = this.#source;
    if (source.kind === "backup") return this.#judgeBackup(all, askers);

    // A replica starts empty, and loads its primary's backup while it runs.
    if (source.kind === "primary") {
      if (all.every(isUnused)) return { kind: "empty" };

      const store = await source.open();
      const primary = await findTimelines(store).finally(() => store.close());
      const spent = whyReplicaIsSpent({ own: all, primary, timeline: source.timeline, askers });
      return spent === undefined ? { kind: "empty" } : { kind: "undecided", detail: spent };
    }

    // An operator has named this source, so it is not watched: it may be that of a running cluster.
    const restored = timelinesRestoredBy(source.digest, all, askers);
    if (restored.length > 0 && source.isOwnBackup) return this.#judgeBackup(all, askers);

    const knownRevision = highestRevisionIn(all);
    const spent = whyRestoreIsSpent(restored, revisionAbove(this.#clock.wallMs(), knownRevision));
    if (spent !== undefined) return { kind: "undecided", detail: spent };

    this.allowed = { from: "named", knownRevision, isRepeated: restored.length > 0 };
    return { kind: "restorable" };
  }

  #judgeBackup(all: readonly TimelineOverview[], askers: Place): BackupState {
    if (all.every(isUnused) && currentTimelines(all).length === 0) return { kind: "empty" };

    const undecided = whyUndecided(all, askers);
    if (undecided !== undefined) return { kind: "undecided", detail: undecided };

    const chosen = chooseTimeline(all);
    const { path } = chosen;
    if (!this.#isSilent(chosen)) return { kind: this.#writtenPath === path ? "written" : "watched", detail: path };

    this.allowed = { from: "backup" };
    return { kind: all.every(isUnused) ? "empty" : "restorable" };
  }

  #isSilent(one: TimelineOverview): boolean {
    const nowMs = this.#clock.nowMs();
    const { path } = one;
    const end = `${one.heartbeat?.beat} ${one.end.index}`;
    if (this.#last?.path !== path || this.#last.end !== end) {
      if (this.#last?.path === path) this.#writtenPath = path;
      this.#last = { path, end, sinceMs: nowMs };
    }

    const seemsStopped = one.isStopped || this.#clock.wallMs() - one.ranMs > overdueMsOf(one.heartbeat);
    const overdueMs = !this.#hadOutage && seemsStopped ? 0 : overdueMsOf(one.heartbeat);
    return nowMs - this.#last.sinceMs >= Math.max(overdueMs, this.#writtenPath === path ? outageMsMax : watchMsMin);
  }
}

/** Returns the newest records and the ends of their timelines. */
function endOf(all: readonly TimelineOverview[]): ArchiveEnd {
  const ends = currentTimelines(all).map(({ path, record, end }) => [path, record?.number, end.index]);
  const texts = ends.map(([path, number, index]) => `timeline ${path} (record ${number}) up to entry ${index}`);
  return { key: all.every(isUnused) ? "" : JSON.stringify(ends), text: texts.join(" and ") || "no default timeline" };
}

/** A cluster that was lost before its first entry was uploaded has not even its root user in the backup. */
function isUnused({ end, reason, heartbeat }: TimelineOverview): boolean {
  return end.index === 0 && reason === "bootstrap" && heartbeat?.complete.index === 0;
}
