/** The backup from which a cluster without data starts, and the pace at which its first member tries it. */
import { AssertionError } from "../../../lib/assert.ts";
import type { Clock } from "../../../ports/index.ts";
import { ArchiveError } from "../../backup/archive/index.ts";
import type { ArchiveEnd, BackupState } from "../../recovery/index.ts";
import type { FailedRestore } from "../decide/backup-waits.ts";
import type { PeerStatus } from "../peers/protocol.ts";

/** The data of a cluster whose members are all empty, as its configuration names it. */
export interface InitialData {
  /** Returns the state of the source, given each empty member's advertised peer URLs. `empty` allows a bootstrap. */
  examine(peerUrls: readonly (readonly string[])[]): Promise<BackupState>;
  /** Returns the end of this member's backup. Rejects if that is unknown. Absent if it is not needed. */
  readEnd?(): Promise<ArchiveEnd>;
  /** Makes the data directory that of a restored cluster's only member. The caller has its lock. */
  restore(): Promise<void>;
}

/** Ends a first start whose data directory is no longer empty, and must be opened again. */
export class DirectoryRestored extends Error {
  override readonly name = "DirectoryRestored";
}

const pollMs = 5_000;
const retryMsMin = 15_000;
/** Long, because each attempt may download the whole backup. */
const retryMsMax = 600_000;

/** The attempts of one first start to restore its `InitialData`. */
export class InitialRestore {
  /** The last known state of this member's own backup; undefined if it needs no proof that the backup is empty. */
  finding: PeerStatus["backup"];
  readonly #clock: Clock;
  readonly #data: InitialData;
  #last: { readonly state: BackupState | FailedRestore; readonly dueMs: number } | undefined;
  #retryMs = retryMsMin;
  /** When the next read for `finding` may begin; never while one runs. */
  #findingDueMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, data: InitialData) {
    this.#clock = clock;
    this.#data = data;
    this.finding = data.readEnd && { kind: "unknown" };
  }

  /** Renews `finding` if that is due. The read runs in the background: a store that hangs must not delay a join. */
  renewFinding(): void {
    if (this.#data.readEnd === undefined || this.#clock.nowMs() < this.#findingDueMs) return;

    this.#findingDueMs = Number.POSITIVE_INFINITY;
    const found = (finding: PeerStatus["backup"]) => {
      this.finding = finding;
      this.#findingDueMs = this.#clock.nowMs() + pollMs;
    };
    this.#data.readEnd().then(
      (end) => found({ kind: end.key === "" ? "empty" : "used", end }),
      (error: Error) => found({ kind: "unknown", error: error.message }),
    );
  }

  /** Returns the state of the backup, at least once after each read; `unread` if it is time to call `examine`. */
  takeState(): BackupState | FailedRestore | { readonly kind: "unread" } {
    const last = this.#last;
    if (last !== undefined && this.#clock.nowMs() >= last.dueMs) this.#last = undefined;
    return last?.state ?? { kind: "unread" };
  }

  /** Reads the state of the backup again. */
  async examine(peerUrls: readonly (readonly string[])[]): Promise<void> {
    const state = await this.#data.examine(peerUrls);
    this.#last = { state, dueMs: this.#clock.nowMs() + pollMs };
  }

  /** Restores the backup, and resolves with whether that has succeeded. If not, it counts as damaged for a while. */
  async attempt(): Promise<boolean> {
    try {
      await this.#data.restore();
      return true;
    } catch (error) {
      if (error instanceof AssertionError) throw error;

      const point = error instanceof ArchiveError ? error.restorablePoint : undefined;
      const state = { kind: "damaged", detail: (error as Error).message, ...(point && { point }) } as const;
      this.#last = { state, dueMs: this.#clock.nowMs() + this.#retryMs };
      this.#retryMs = Math.min(2 * this.#retryMs, retryMsMax);
      return false;
    }
  }
}
