/**
 * Checks in the background that the newest checkpoint and the segments after it can be read. Listings detect deleted
 * objects, and downloading the objects one at a time detects altered ones. Both are throttled, so their cost does not
 * grow with the archive. Objects that have an entry in common are compared, because two copies of a cluster can both
 * upload before either notices the other.
 */

import {
  ArchiveDivergenceError,
  asDamage,
  type CheckpointInfo,
  checkParts,
  failureOf,
  partName,
  rejectDoubt,
} from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import type { BackupContext } from "./backup-context.ts";
import type { Obstacle, SegmentWriter } from "./segment-writer.ts";
import type { Target } from "./target.ts";

/**
 * The pause after each LIST request, in upload intervals. A check makes three such requests, plus one per thousand
 * segments.
 */
const intervalsPerList = 30;
const namesPerList = 1_000;
const downloadBytesPerInterval = 16 * 1024;
/**
 * The first pause after another uploader was seen, as a fraction of the usual one. Each later pause is three times as
 * long.
 */
const firstPauseFraction = 1 / 27;

/** The checkpoint that is being checked, and the damage that was found in it or after it. */
interface Base {
  readonly checkpoint: CheckpointInfo;
  partCount: number;
  /** The fingerprint of the last entry; empty if it is unknown. */
  fingerprint: string;
  /** The position of the next object to download. */
  next: number;
  damage: string | undefined;
  /**
   * The comparisons that found no difference: those of `assessPoint`, and that of the checkpoint with this member's
   * log.
   */
  readonly compared: Set<string>;
}

/** The uploader's check of the objects that a default restore reads. */
export class ChainCheck {
  readonly #context: BackupContext;
  readonly #progress: ArchiveProgress;
  readonly #writer: SegmentWriter;
  #base: Base | undefined;
  #splitIndex = -1;
  /** The next pause between two listings, as a fraction of the usual one. */
  #pauseFraction = 1;
  #listAtMs = 0;
  #downloadAtMs = 0;

  constructor(context: BackupContext, { progress, writer }: Target) {
    this.#context = context;
    this.#progress = progress;
    this.#writer = writer;
  }

  /**
   * The last index at which the timeline may have another history's entry, so that a checkpoint would be in doubt; -1
   * without a split.
   */
  get splitIndex(): number {
    return this.#splitIndex;
  }

  /**
   * The reason why the newest point cannot be restored until there is a new checkpoint; undefined if no damage was
   * found.
   */
  get problem(): string | undefined {
    const base = this.#base;
    return base?.checkpoint.name === this.#progress.checkpoints.at(-1)?.name ? base?.damage : undefined;
  }

  /**
   * Makes the next step list the timeline, and later ones at growing intervals. Call it when another cluster may have
   * written to the timeline, because its last upload can still be on the way.
   */
  listSoon(): void {
    this.#listAtMs = 0;
    this.#pauseFraction = firstPauseFraction;
  }

  /**
   * Runs the checks of the backup that are due. Returns an `Obstacle` if the timeline has objects that this member's
   * keys cannot decrypt.
   */
  async step(): Promise<Obstacle | undefined> {
    const { member, options } = this.#context;
    const { ports } = member;
    const progress = this.#progress;
    const nowMs = ports.clock.nowMs();
    if (this.#base !== undefined && nowMs >= this.#listAtMs) await progress.readAll();

    const checkpoint = progress.checkpoints.at(-1);
    if (checkpoint === undefined) {
      this.#base = undefined;
      return undefined;
    }

    const base: Base =
      this.#base?.checkpoint.name === checkpoint.name
        ? this.#base
        : { checkpoint, partCount: 0, fingerprint: "", next: 0, damage: undefined, compared: new Set() };
    const isNew = base !== this.#base;
    try {
      if (isNew || nowMs >= this.#listAtMs) {
        await this.#checkCheckpoint(base);
        await this.#checkNewestPoint(base);
        this.#scheduleListing(nowMs, (3 + progress.chain.length / namesPerList) * intervalsPerList);
      } else if (base.damage === undefined && nowMs >= this.#downloadAtMs) {
        const { length } = await progress.timeline.store.get(this.#nameAt(base, base.next));
        base.next = (base.next + 1) % (1 + base.partCount + progress.chain.length);
        this.#downloadAtMs = nowMs + (length / downloadBytesPerInterval) * options.intervalMs;
      }
    } catch (error) {
      const { message } = asDamage(error);
      if (failureOf(error) === "wrongKey") return { reason: "key change", detail: message };

      const isSplit = error instanceof ArchiveDivergenceError;
      const found = isSplit ? "another history in the backup" : "a damaged backup object";
      if (base.damage === undefined) ports.log.warn(`found ${found}; uploading a new snapshot`, { error: message });
      base.damage = `the newest point cannot be restored: ${message}`;
      if (isSplit) this.#splitIndex = Math.max(checkpoint.index, progress.tail?.index ?? 0);

      this.#scheduleListing(nowMs, intervalsPerList);
      await progress.readAll();
    }

    this.#base = base;
    return undefined;
  }

  #scheduleListing(nowMs: number, pauseIntervals: number): void {
    this.#listAtMs = nowMs + this.#pauseFraction * pauseIntervals * this.#context.options.intervalMs;
    this.#pauseFraction = Math.min(1, 3 * this.#pauseFraction);
  }

  /**
   * Checks that the newest checkpoint is complete and has this cluster's history, and records its number of parts. Also
   * reads the oldest manifest, to detect that an old encryption key which is still needed has been removed.
   */
  async #checkCheckpoint(base: Base): Promise<void> {
    const { timeline, checkpoints } = this.#progress;
    const { name, index } = base.checkpoint;
    await timeline.manifest(checkpoints[0] ?? base.checkpoint).catch((error: unknown) => {
      if (failureOf(asDamage(error)) === "wrongKey") throw error;
    });

    const { partCount, fingerprint = "" } = await timeline.manifest(base.checkpoint);
    await checkParts(timeline.store, name, partCount);
    base.partCount = partCount;
    base.fingerprint = fingerprint;

    if (!base.compared.has(name) && (await this.#writer.contradicts({ index, fingerprint })))
      throw new ArchiveDivergenceError(`object ${name} belongs to another history than this cluster's`);
    base.compared.add(name);
  }

  /** Throws an `ArchiveDivergenceError` if a restore of the newest point would be refused. */
  async #checkNewestPoint({ checkpoint: { name, index }, fingerprint, compared }: Base): Promise<void> {
    const { timeline, listed } = this.#progress;
    // Damage after the checkpoint is reported, because the segment that replaces it in a restore may be of another
    // history.
    const source = { timeline, segments: listed, agreed: compared, isStrict: true };

    const base = { owner: `object ${name}`, index, fingerprint };
    await rejectDoubt(source, { base, throughIndex: Number.POSITIVE_INFINITY });
  }

  #nameAt({ checkpoint, partCount }: Base, position: number): string {
    if (position < partCount) return partName(checkpoint.name, position);
    return this.#progress.chain[position - partCount] ?? checkpoint.name;
  }
}
