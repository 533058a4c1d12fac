/** A backup archive in memory, with the offline operations of `etcdutl`, for tests and the simulation. */

import { SeededRandom } from "@etcd-ts/raft/testing";
import { type Backend, type Clock, silentLogger } from "../../ports/index.ts";
import { RecordedMetrics } from "../../ports/testing/index.ts";
import { MemoryBackend } from "../../storage/backend/testing/index.ts";
import { type ArchiveTarget, listTimelines, locateTarget, type TimelineOverview } from "../backup/archive/index.ts";
import type { Verified } from "../backup/index.ts";
import { type Replay, restorePoint, verifyTimeline } from "../backup/index.ts";
import { MemoryObjectStore } from "../backup/testing/index.ts";
import { extensions } from "../index.ts";

/** A clock that runs immediate work, such as the next batch of a compaction, and never fires later timers. */
const instantClock: Clock = {
  nowMs: () => 0,
  wallMs: () => 0,
  isBusy: () => false,
  endOfTurn: (run) => void Promise.resolve().then(run),
  afterTurn: (run) => void Promise.resolve().then(run),
  setTimer(delayMs, run) {
    let isDue = delayMs === 0;
    void Promise.resolve().then(() => isDue && run());
    return {
      cancel() {
        isDue = false;
      },
    };
  },
};

/**
 * An in-memory backup archive. It holds the objects that members upload, and collects the warnings of restores from
 * them.
 */
export class MemoryArchive {
  readonly objects = new Map<string, Uint8Array>();
  readonly warnings: string[] = [];
  /** The IDs of the encryption keys that `connect` gives to new clients. */
  keys: readonly string[] = [];
  /** The extensions that a restore applies. */
  extensions = extensions;

  /** Returns a new client of the archive. */
  connect(): MemoryObjectStore {
    const store = new MemoryObjectStore(this.objects);
    const { keys } = this;
    store.readKeys = () => keys;
    return store;
  }

  /** Returns the sorted names of the objects that end in `suffix`. */
  names(suffix: string): string[] {
    return [...this.objects.keys()].filter((name) => name.endsWith(suffix)).sort();
  }

  timelines(): Promise<TimelineOverview[]> {
    return listTimelines(this.connect());
  }

  /** Restores `target` from the archive into a new in-memory store. For `historyMax`, see `ReplayParts`. */
  restore(target: ArchiveTarget = {}, historyMax?: number): Promise<Replay> {
    return this.restoreInto(new MemoryBackend(), { ...target, historyMax });
  }

  /** Like `restore`, but restores into the given backend. */
  async restoreInto(
    backend: Backend,
    { historyMax, ...target }: ArchiveTarget & { historyMax?: number | undefined },
  ): Promise<Replay> {
    const plan = await locateTarget(this.connect(), target);
    return await restorePoint({ ...this.#parts(), backend, historyMax }, plan, target);
  }

  /** Verifies a timeline, by default the current one. */
  async verify(timeline?: string): Promise<Verified> {
    const all = await this.timelines();
    return await verifyTimeline({ ...this.#parts(), withStore: (use) => use(new MemoryBackend()) }, all, timeline);
  }

  #parts() {
    const ports = {
      clock: instantClock,
      random: new SeededRandom(1),
      log: silentLogger,
      metrics: new RecordedMetrics(),
      extensions: this.extensions,
    };
    return { ports, onProgress() {}, warn: (message: string) => void this.warnings.push(message) };
  }
}
