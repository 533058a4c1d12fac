/**
 * Finds out whether empty members may restore their backup. It only reads the archive, so it cannot disturb a cluster
 * that writes there. Such a cluster shows by its heartbeats, which takes watching for a while.
 */
import { AssertionError } from "../../lib/assert.ts";
import type { Clock, ObjectStore } from "../../ports/index.ts";
import {
  currentTimelines,
  findTimelines,
  isArchiveDamage,
  overdueMsOf,
  seemsStopped,
  type TimelineOverview,
} from "../backup/archive/index.ts";

/** The state of a backup. `watched` lasts until it is known whether a cluster still writes the default timeline. */
export type BackupState =
  | { readonly kind: "empty" | "restorable" }
  | { readonly kind: "watched" | "written" | "unreachable" | "damaged"; readonly detail: string }
  /** An operator has to choose. `detail` is the complete reason, with its commands. */
  | { readonly kind: "undecided"; readonly detail: string };

/** The shortest watch, which outlasts a handover between two uploaders. */
const watchMsMin = 15_000;
/** How long a cluster that was seen writing must be silent. Its restart must not hand its backup to another cluster. */
const outageMsMax = 600_000;

/** Watches one archive. Call `examine` repeatedly. */
export class BackupWatch {
  readonly #clock: Clock;
  readonly #store: ObjectStore;
  /** The end of the default timeline, and since when every read has found it. */
  #last: { readonly end: string; readonly sinceMs: number } | undefined;
  #wasWritten = false;
  #hadOutage = false;

  constructor(clock: Clock, store: ObjectStore) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Reads the archive, and returns its state. A failure of the store is a state too. */
  async examine(): Promise<BackupState> {
    try {
      return this.#stateOf(await findTimelines(this.#store));
    } catch (error) {
      if (error instanceof AssertionError) throw error;

      // The outage may silence a running cluster too.
      this.#last = undefined;
      this.#hadOutage = true;
      return { kind: isArchiveDamage(error) ? "damaged" : "unreachable", detail: (error as Error).message };
    }
  }

  #stateOf(all: readonly TimelineOverview[]): BackupState {
    if (all.length === 0) return { kind: "empty" };

    const histories = currentTimelines(all);
    const [only] = histories;
    const detail = histories.map(({ timeline }) => timeline.path).join(", ");
    if (only === undefined || histories.length > 1) {
      const advice = "choose one with etcdutl snapshot set-default";
      return { kind: "undecided", detail: `the backup holds more than one history (${detail}): ${advice}` };
    }
    if (!this.#isSilent(only)) return { kind: this.#wasWritten ? "written" : "watched", detail };

    // A cluster that was lost before its first entry was uploaded has not even its root user in the backup.
    const isUnused = ({ end, heartbeat }: TimelineOverview) =>
      end.index === 0 && heartbeat?.header.reason === "bootstrap" && heartbeat.complete.index === 0;
    return { kind: all.every(isUnused) ? "empty" : "restorable" };
  }

  #isSilent(one: TimelineOverview): boolean {
    const nowMs = this.#clock.nowMs();
    const end = `${one.timeline.path} ${one.heartbeat?.beat} ${one.end.index}`;
    if (this.#last?.end !== end) {
      this.#wasWritten ||= this.#last !== undefined;
      this.#last = { end, sinceMs: nowMs };
    }

    const overdueMs = !this.#hadOutage && seemsStopped(one, this.#clock.wallMs()) ? 0 : overdueMsOf(one.heartbeat);
    return nowMs - this.#last.sinceMs >= Math.max(overdueMs, this.#wasWritten ? outageMsMax : watchMsMin);
  }
}
