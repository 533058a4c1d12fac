/**
 * Heartbeats: small unencrypted objects that say where a timeline came from, who writes it, and up to when it is
 * complete. Each one repeats the timeline's header, so only the newest is needed.
 *
 * They are named `heartbeats/<8 digits>/<4 digits>.heartbeat`, and numbered without gaps, so a reader waits for the
 * next one with a GET, which costs a twelfth of a LIST on S3. The digits count down, so a listing starts with the
 * newest.
 */
import type { Clock } from "../../../ports/index.ts";
import { asDamage, failureOf } from "./archive-error.ts";
import type { TimelineParent } from "./checkpoint.ts";
import { decodeHeader, encodeHeader } from "./json-header.ts";
import { deleteObjects } from "./list-objects.ts";
import type { ArchivePoint } from "./object-names.ts";
import type { Timeline } from "./timeline.ts";

/**
 * The reason why a timeline began. `divergence`: a starting member found another history in its previous timeline.
 * `fork`: another history appeared in the previous timeline while the member ran, which means that two copies of the
 * cluster were running.
 */
export type TimelineReason = "bootstrap" | "restore" | "promotion" | "forced" | "key change" | "divergence" | "fork";

/** The part of a heartbeat that stays the same. */
export interface TimelineHeader {
  readonly parent?: TimelineParent | undefined;
  /** Why the timeline was started. Undefined if the timeline began without heartbeats. */
  readonly reason?: TimelineReason | undefined;
  /** Set if the timeline began since release 2.0, so that only a production record can make it the default. */
  readonly needsRecord?: boolean;
  /**
   * The chart's `restore.url` from which the cluster has started, for as long as that setting stays unchanged. It is
   * inherited if an earlier timeline began with that restore. Undefined up to release 1.5.
   */
  readonly restoredBy?: { readonly digest: string; readonly isInherited: boolean } | undefined;

  // Releases before 2.0 recorded the timelines that this one replaces unless they grow, those that began while its
  // cluster ran, and those that an operator chose it over. Release 1.6 needs the lists, even if they are empty.
  readonly supersedes: readonly (TimelineEnd & { readonly beat: number })[];
  readonly outlived: readonly string[];
  readonly choice?: { readonly number: number; readonly over: readonly string[]; readonly ends?: TimelineEnd[] };
}

interface TimelineEnd {
  readonly timeline: string;
  readonly index: number;
}

/** An index in a timeline, and a time in Unix milliseconds. */
export type TimedIndex = Omit<ArchivePoint, "revision">;

/** The remedy for a timeline that is not the only choice of a restore. */
export interface BackupAdvice {
  /** Whether an operator must choose a timeline with `set-default`. */
  readonly needsChoice?: boolean | undefined;
  /** The timeline to restore, because the cluster began empty beside it, and a description of its end. */
  readonly restore?: { readonly timeline: string; readonly end: string } | undefined;
}

/** The content of a heartbeat. */
export interface Heartbeat {
  readonly number: number;
  readonly header: TimelineHeader;
  /**
   * The number of heartbeats that the timeline's own cluster has written. Heartbeats with a `notice` are not counted.
   */
  readonly beat: number;
  /**
   * Set on a copy of the previous heartbeat by another cluster or a tool, to make readers look at the archive again.
   */
  readonly notice?: string | undefined;
  /** An ID of the uploader's run, which changes whenever a member starts to upload. */
  readonly incarnation: string;
  /** Where the uploader runs, as `host:/data/dir`. Undefined up to release 1.2. */
  readonly uploader?: string | undefined;
  /** The peer URLs of the cluster, since release 2.0, and the `addressHash` of the uploader's own, since 1.3. */
  readonly peerUrls?: readonly string[] | undefined;
  readonly address?: string | undefined;
  /** The last entry up to `applied` that may be a client's write, or index 0. Undefined before release 2.0. */
  readonly lastWrite?: TimedIndex | undefined;
  /** Set if the uploader is not at its member's URLs, and so may be a clone: where the timeline ended before that. */
  readonly movedAtIndex?: number | undefined;
  /** The number of the last production record that has named this timeline, as far as the uploader knows. */
  readonly heldNumber?: number | undefined;
  /**
   * The index and fingerprint of the last entry that the uploader applied. A member compares them with its log to
   * recognize its own history. The fingerprint is empty if it is unknown.
   */
  readonly applied: { readonly index: number; readonly fingerprint: string };
  /**
   * How far the archive is complete: every entry committed before `timeMs` is archived, and has an index of at most
   * `index`.
   */
  readonly complete: TimedIndex;
  /**
   * The ID of the key that encrypts new objects; empty without encryption, undefined if only an operator has written
   * heartbeats.
   */
  readonly keyId: string | undefined;
  readonly intervalMs: number;
  /**
   * The state of the uploader. `writing` announces new segments after an idle period, and `stopped` a graceful
   * shutdown.
   */
  readonly activity: "running" | "writing" | "stopped";
  /** The Unix time in milliseconds of a graceful shutdown that this reports. Undefined up to release 1.5. */
  readonly stoppedAtMs?: number | undefined;
  /** A value that changes whenever a checkpoint is added to the timeline or pruned from it. */
  readonly checkpoints: string;
  /** The reason why a default restore would not produce this timeline's state; empty if it would. */
  readonly problem: string;
  readonly advice?: BackupAdvice | undefined;
}

/** After this many upload intervals without a segment, the uploader writes a heartbeat to announce its next segment. */
export const quietIntervals = 10;

const numberMax = 10 ** 12 - 1;
const namePattern = /\/heartbeats\/(\d{8})\/(\d{4})\.heartbeat$/;
/** The number of heartbeats that pruning leaves. It is also the maximum that a watcher reads in one poll. */
const keptCount = 100;

/** Returns the time between two heartbeats of an idle cluster: a minute with the default upload interval. */
export function heartbeatPeriodMs(intervalMs: number): number {
  return Math.max(intervalMs, Math.min(60 * intervalMs, 60_000));
}

/** Returns the time after which the successor of a heartbeat is overdue. */
export function overdueMsOf(heartbeat: Heartbeat | undefined): number {
  return 1.5 * heartbeatPeriodMs(heartbeat?.intervalMs ?? 1_000);
}

/** Returns whether an object is a heartbeat. */
export function isHeartbeatName(name: string): boolean {
  return namePattern.test(name);
}

function nameOf({ path }: Timeline, number: number): string {
  const digits = String(numberMax - number).padStart(12, "0");
  return `${path}/heartbeats/${digits.slice(0, 8)}/${digits.slice(8)}.heartbeat`;
}

/** Uploads a heartbeat. It overwrites an existing heartbeat with the same number. */
export function writeHeartbeat(timeline: Timeline, heartbeat: Heartbeat): Promise<void> {
  return timeline.store.put(nameOf(timeline, heartbeat.number), encodeHeader(heartbeat));
}

/**
 * Returns the newest intact heartbeat of a timeline, or undefined if it has none, or its eight newest are all damaged.
 */
export async function newestHeartbeat(timeline: Timeline): Promise<Heartbeat | undefined> {
  for (const { name } of await timeline.store.list(`${timeline.path}/heartbeats/`, { limit: 8 })) {
    if (!isHeartbeatName(name)) continue;
    const found = await readHeartbeat(timeline, name);
    if (!(found instanceof Error)) return found;
  }
  return undefined;
}

/** Downloads a heartbeat. Returns the store's error if it is missing or damaged. */
function readHeartbeat({ store }: Timeline, name: string): Promise<Heartbeat | Error> {
  return store.get(name).then((bytes) => decodeHeader(name, bytes) as Heartbeat, asDamage);
}

/** Writes a `notice` heartbeat. A running cluster responds with its own within one upload interval. */
export async function sendNotice(timeline: Timeline): Promise<void> {
  const newest = await newestHeartbeat(timeline);
  if (newest !== undefined)
    await writeHeartbeat(timeline, { ...newest, number: newest.number + 1, notice: timeline.path });
}

/** Returns the last entry of a timeline that may be a client's write. One that no heartbeat describes may be. */
export function lastWriteOf(heartbeat: Heartbeat | undefined, { index, timeMs }: TimedIndex): TimedIndex {
  const known = heartbeat !== undefined && index <= heartbeat.applied.index ? heartbeat.lastWrite : undefined;
  return known !== undefined && known.index <= index ? known : { index, timeMs };
}

/** Deletes old heartbeats. Keeps heartbeat `number`, the `keptCount - 1` heartbeats before it, and any later ones. */
export async function pruneHeartbeats(timeline: Timeline, number: number): Promise<void> {
  if (number <= keptCount) return;
  await deleteObjects(timeline.store, `${timeline.path}/heartbeats/`, nameOf(timeline, number - keptCount + 1));
}

/** Polls the heartbeats of one timeline, and tracks the newest. */
export class HeartbeatWatcher {
  /** The newest heartbeat that was read or written. */
  newest: Heartbeat | undefined;
  readonly #timeline: Timeline;
  readonly #clock: Clock;
  #polledMs = Number.NEGATIVE_INFINITY;
  #beatMs: number;
  #listedMs = Number.NEGATIVE_INFINITY;

  constructor(timeline: Timeline, clock: Clock) {
    this.#timeline = timeline;
    this.#clock = clock;
    this.#beatMs = clock.nowMs();
  }

  /** Whether the timeline's cluster has missed a heartbeat while this watcher ran. */
  get isOverdue(): boolean {
    return this.#clock.nowMs() - this.#beatMs > overdueMsOf(this.newest);
  }

  /** The upload interval of the timeline's cluster; the default until a heartbeat has been read. */
  get intervalMs(): number {
    return this.newest?.intervalMs ?? 1_000;
  }

  /**
   * Returns the heartbeats that others have written since the last call, oldest first. After a long pause, returns only
   * the newest.
   */
  async poll(): Promise<Heartbeat[]> {
    const nowMs = this.#clock.nowMs();
    const isContinuous = nowMs - this.#polledMs <= quietIntervals * this.intervalMs + 1_000;

    // If heartbeats were deleted, the next number never appears, so list them when one is overdue.
    const mayBeLost = this.isOverdue && nowMs - this.#listedMs > heartbeatPeriodMs(this.intervalMs);

    const found = isContinuous && !mayBeLost ? await this.#readNext() : await this.#readNewest();
    for (const heartbeat of found) this.#note(heartbeat);

    this.#polledMs = nowMs;
    return found;
  }

  /** Uploads a heartbeat with the next number. */
  async write(content: Omit<Heartbeat, "number">): Promise<void> {
    const heartbeat = { ...content, number: (this.newest?.number ?? 0) + 1 };
    await writeHeartbeat(this.#timeline, heartbeat);
    this.#note(heartbeat);
  }

  #note(heartbeat: Heartbeat): void {
    if (heartbeat.beat !== this.newest?.beat) this.#beatMs = this.#clock.nowMs();
    this.newest = heartbeat;
  }

  async #readNewest(): Promise<Heartbeat[]> {
    const found = await newestHeartbeat(this.#timeline);
    this.#listedMs = this.#clock.nowMs();
    const isKnown = found?.number === this.newest?.number && found?.incarnation === this.newest?.incarnation;
    return found === undefined || isKnown ? [] : [found];
  }

  async #readNext(): Promise<Heartbeat[]> {
    const found: Heartbeat[] = [];
    for (let count = 1; count <= keptCount; count++) {
      const name = nameOf(this.#timeline, (this.newest?.number ?? 0) + count);
      const next = await readHeartbeat(this.#timeline, name);
      if (failureOf(next) === "missing") break;
      if (!(next instanceof Error)) found.push(next);
    }
    return found;
  }
}
