/**
 * Checks in the background that the newest checkpoint and the segments after it can be read. Listings detect deleted objects, and
 * downloading the objects one at a time detects altered ones. Both are throttled, so their cost does not grow with the archive.
 * Segments that overlap are compared, because two copies of a cluster can both upload before either notices the other.
 */

import { ObjectStoreError } from "../../ports/index.ts";
import {
  ArchiveError,
  type CheckpointInfo,
  checkParts,
  describeConflict,
  findConflict,
  intactSegmentsOf,
  isArchiveDamage,
  type Overlap,
  partName,
  type SegmentInfo,
} from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import type { BackupContext } from "./backup-context.ts";
import type { Obstacle } from "./segment-writer.ts";

/** The pause after each LIST request, in upload intervals. A check makes three such requests, plus one per thousand segments. */
const intervalsPerList = 30;
const namesPerList = 1_000;
const downloadBytesPerInterval = 16 * 1024;

/** The uploader's check of the objects that a default restore reads. */
export class ChainCheck {
  readonly #context: BackupContext;
  readonly #progress: ArchiveProgress;
  /** The checkpoint that is being checked, and the damage that was found in it or after it. */
  #base:
    | { readonly checkpoint: CheckpointInfo; partCount: number; next: number; damage: string | undefined }
    | undefined;
  /** The pairs of overlapping segments that were found not to affect a restore from that checkpoint. */
  #compared = new Set<string>();
  #listAtMs = 0;
  #downloadAtMs = 0;

  constructor(context: BackupContext, progress: ArchiveProgress) {
    this.#context = context;
    this.#progress = progress;
  }

  /** The reason why the newest point cannot be restored until there is a new checkpoint; undefined if no damage was found. */
  get problem(): string | undefined {
    const base = this.#base;
    return base?.checkpoint.name === this.#progress.checkpoints.at(-1)?.name ? base?.damage : undefined;
  }

  /** Makes the next step list the timeline. Call it when another cluster may have written to it. */
  listSoon(): void {
    this.#listAtMs = 0;
  }

  /**
   * Runs the checks of the backup that are due. Returns an `Obstacle` if the timeline has objects that this member's keys cannot
   * decrypt.
   */
  async step(): Promise<Obstacle | undefined> {
    const { member, options } = this.#context;
    const { ports } = member;
    const progress = this.#progress;
    const nowMs = ports.clock.nowMs();
    if (this.#base !== undefined && nowMs >= this.#listAtMs) await progress.readAll();

    const checkpoint = progress.checkpoints.at(-1);
    if (checkpoint === undefined) this.#base = undefined;
    if (checkpoint === undefined) return undefined;

    const isNew = checkpoint.name !== this.#base?.checkpoint.name;
    const base = isNew ? { checkpoint, partCount: 0, next: 0, damage: undefined } : this.#base!;
    if (isNew) this.#compared.clear();
    try {
      if (isNew || nowMs >= this.#listAtMs) {
        base.partCount = await this.#checkManifests(checkpoint);
        await this.#checkOverlaps(checkpoint);
        this.#listAtMs = nowMs + (3 + progress.chain.length / namesPerList) * intervalsPerList * options.intervalMs;
      } else if (base.damage === undefined && nowMs >= this.#downloadAtMs) {
        const { length } = await progress.timeline.store.get(this.#nameAt(base, base.next));
        base.next = (base.next + 1) % (1 + base.partCount + progress.chain.length);
        this.#downloadAtMs = nowMs + (length / downloadBytesPerInterval) * options.intervalMs;
      }
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
      if (error instanceof ObjectStoreError && error.failure === "wrongKey")
        return { reason: "key change", detail: error.message };
      if (base.damage === undefined)
        ports.log.warn("found a damaged backup object; uploading a new snapshot", { error: error.message });
      base.damage = `the newest point cannot be restored: ${error.message}`;
      this.#listAtMs = nowMs + intervalsPerList * options.intervalMs;
      await progress.readAll();
    }

    this.#base = base;
    return undefined;
  }

  /**
   * Checks that the newest checkpoint is complete, and returns its number of parts. Also reads the oldest manifest, to detect that
   * an old encryption key which is still needed has been removed.
   */
  async #checkManifests(checkpoint: CheckpointInfo): Promise<number> {
    const { timeline, checkpoints } = this.#progress;
    await timeline.manifest(checkpoints[0]!).catch((error: unknown) => {
      if (!isArchiveDamage(error) || (error instanceof ObjectStoreError && error.failure === "wrongKey")) throw error;
    });
    const { partCount } = await timeline.manifest(checkpoint);
    await checkParts(timeline.store, { name: checkpoint.name, partCount });
    return partCount;
  }

  /** Throws an `ArchiveError` if segments of different histories make a restore from `checkpoint` ambiguous. */
  async #checkOverlaps({ index: afterIndex }: CheckpointInfo): Promise<void> {
    const { timeline, overlaps } = this.#progress;
    // Damage after the checkpoint is reported, because the segment that replaces it in a restore may be of another history.
    const read = (segment: SegmentInfo) =>
      segment.index > afterIndex ? timeline.read(segment) : intactSegmentsOf(timeline)(segment);

    const unchecked = overlaps.filter((overlap) => !this.#compared.has(keyOf(overlap)));
    const conflict = await findConflict(unchecked, { afterIndex }, read);
    if (conflict !== undefined) throw new ArchiveError(describeConflict(conflict));
    this.#compared = new Set(overlaps.map(keyOf));
  }

  #nameAt({ checkpoint, partCount }: { checkpoint: CheckpointInfo; partCount: number }, position: number): string {
    if (position < partCount) return partName(checkpoint.name, position);
    return this.#progress.chain[position - partCount] ?? checkpoint.name;
  }
}

function keyOf([left, right]: Overlap): string {
  return `${left.name} ${right.name}`;
}
