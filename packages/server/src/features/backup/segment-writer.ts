/** Appends this member's entries to a timeline, after checking that the timeline holds the same history. */

import type { Entry } from "@etcd-ts/raft";
import { assert, required } from "../../lib/assert.ts";
import { wasRefused } from "../../member/index.ts";
import { withLearnerVerdict } from "../../state/apply/index.ts";
import { asDamage, failureOf, fingerprintOf, type Heartbeat, type SegmentLink } from "./archive/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import { type BackupContext, caughtUp } from "./backup-context.ts";
import { withoutSecrets } from "./without-secrets.ts";

/** A reason not to continue a timeline. */
export interface Obstacle {
  readonly reason: "divergence" | "key change";
  readonly detail: string;
}

/**
 * The outcome of `SegmentWriter.check`. `damaged` means that the timeline's end is unreadable, which only a new
 * checkpoint repairs.
 */
export type Continuity = "continues" | "damaged" | Obstacle;

const segmentBytesMax = 2 * 1024 * 1024;

/** Writes the segments of one timeline. */
export class SegmentWriter {
  readonly #context: BackupContext;
  readonly #progress: ArchiveProgress;
  /** The last segment that this member has written or checked. */
  #link: SegmentLink | undefined;
  /** The index of the first entry to upload to an empty timeline. */
  #startIndex = 1;

  constructor(context: BackupContext, progress: ArchiveProgress) {
    this.#context = context;
    this.#progress = progress;
  }

  /**
   * Whether no other member has extended the timeline since this member last checked or extended it, even by a
   * checkpoint.
   */
  get isAtTail(): boolean {
    const { tail, checkpoints } = this.#progress;
    const { appliedIndex } = this.#context.member.store;
    return this.#link?.name === tail?.name && (checkpoints.at(-1)?.index ?? 0) <= appliedIndex;
  }

  /** Returns the index and fingerprint of this member's last applied entry, for a heartbeat. */
  lastApplied(): Heartbeat["applied"] {
    const { recent } = this.#context;
    const [entry] = recent.from(recent.lastIndex, 1);
    return { index: recent.lastIndex, fingerprint: entry === undefined ? "" : fingerprintOf(entry) };
  }

  /** Returns whether another uploader's last entry is proven not to be in this cluster's log. */
  async contradicts({ index, fingerprint }: Heartbeat["applied"]): Promise<boolean> {
    if (!(await this.#hasApplied(index))) return true;
    const own = fingerprint === "" ? undefined : await this.fingerprintAt(index);
    return own !== undefined && own !== fingerprint;
  }

  /** Returns the fingerprint of an applied entry; undefined if it is no longer in memory or in the log. */
  async fingerprintAt(index: number): Promise<string | undefined> {
    const entry = await this.#entryAt(index);
    return entry && fingerprintOf(entry);
  }

  async #hasApplied(index: number): Promise<boolean> {
    const { member } = this.#context;
    if (index > member.store.appliedIndex) await caughtUp(member);
    return index <= member.store.appliedIndex;
  }

  /**
   * Compares the end of the timeline with this member's log. Unless the result is an `Obstacle`, `upload` may be called
   * afterwards.
   */
  async check(): Promise<Continuity> {
    const progress = this.#progress;
    await this.#removeDamagedTail();
    const { tail, timeline } = progress;
    const checkpoint = progress.checkpoints.at(-1);
    const endIndex = Math.max(tail?.index ?? 0, checkpoint?.index ?? 0);
    if (!(await this.#hasApplied(endIndex)))
      return { reason: "divergence", detail: "the archive has entries that this cluster does not have" };

    this.#startIndex = this.#context.member.store.appliedIndex + 1;

    let continuity: Continuity = "continues";
    let fingerprint = tail && (await this.fingerprintAt(tail.index));
    try {
      const archived =
        tail && fingerprintOf(required((await timeline.read(tail)).entries.at(-1), "a segment has entries"));
      fingerprint ??= archived;
      if (fingerprint !== archived)
        return { reason: "divergence", detail: "the archive has other entries than this cluster" };
      if (checkpoint !== undefined) await timeline.manifest(checkpoint);
    } catch (error) {
      const { message } = asDamage(error);
      if (failureOf(error) === "wrongKey") return { reason: "key change", detail: message };
      this.#context.member.ports.log.warn("found a damaged backup object; uploading a new snapshot", {
        error: message,
      });
      continuity = "damaged";
    }

    this.#link = tail && { name: tail.name, fingerprint: fingerprint ?? "" };
    return continuity;
  }

  /**
   * Uploads the applied entries that are not archived yet. Skips entries that are no longer in memory or in the log.
   */
  async upload(): Promise<void> {
    const { member, recent, counters } = this.#context;
    const progress = this.#progress;

    const { lastIndex } = recent;
    const nextIndex = () => (progress.archivedIndex ?? this.#startIndex - 1) + 1;
    while (nextIndex() <= lastIndex) {
      const firstIndex = nextIndex();
      if (firstIndex >= recent.firstIndex) {
        await this.#append(recent.from(firstIndex, segmentBytesMax));
        continue;
      }

      const consume = (entries: readonly Entry[]) => this.#append(entries);
      await member.log.readEarlier({ firstIndex, lastIndex: recent.firstIndex - 1, consume });
      if (nextIndex() > firstIndex) continue;

      const resumed = recent.from(recent.firstIndex, segmentBytesMax);
      if (resumed[0] === undefined) return;

      await this.#append(resumed);
      counters.gaps.inc();
      member.ports.log.warn(
        "the backup has a gap, because the log no longer has the entries; uploading a new snapshot",
        {
          "first-missing-index": firstIndex,
          "last-missing-index": resumed[0].index - 1,
        },
      );
    }
  }

  /**
   * Deletes a corrupt last segment if this member can upload its entries again, unless retention is off. Some
   * S3-compatible servers keep partial objects after a crash.
   */
  async #removeDamagedTail(): Promise<void> {
    const { member, options } = this.#context;
    const progress = this.#progress;
    const { tail, timeline } = progress;
    if (tail === undefined || options.retentionMs === Number.POSITIVE_INFINITY) return;

    const damage = await timeline.read(tail).then(() => undefined, asDamage);
    if (failureOf(damage) !== "damaged") return;
    if ((await this.#entryAt(tail.firstIndex)) === undefined || (await this.#entryAt(tail.index)) === undefined) return;

    member.ports.log.warn("replacing a damaged backup object", { error: damage?.message });
    await timeline.store.delete(tail.name);
    await progress.readAll();
  }

  async #append(entries: readonly Entry[]): Promise<void> {
    const { member, recent } = this.#context;
    const progress = this.#progress;
    const hash = (password: string) => member.ports.passwords?.hash(password) ?? Promise.resolve("");
    const [first] = entries;
    const last = entries.at(-1);
    assert(first !== undefined && last !== undefined, "a segment has entries");
    assert(last.index - first.index + 1 === entries.length, "a segment holds consecutive entries");
    assert(last.index <= recent.lastIndex, "only applied entries are archived");

    const stamps = recent.stampsOf(first.index, last.index);
    const previous = progress.tail?.index === first.index - 1 && this.isAtTail ? this.#link : undefined;
    const known = stamps.findLast(({ revision }) => revision > 0) ?? progress.tail ?? progress.checkpoints[0];
    const judged = entries.map((one) => withLearnerVerdict(one, () => !wasRefused(member.state.backend, one.index)));
    const content = { previous, stamps, entries: await withoutSecrets(judged, hash) };
    const segment = await progress.timeline.append(content, known?.revision ?? 1);
    progress.add(segment);
    this.#link = { name: segment.name, fingerprint: fingerprintOf(last) };
  }

  async #entryAt(index: number): Promise<Entry | undefined> {
    const { member, recent } = this.#context;
    if (index > recent.lastIndex) return undefined;
    let [entry] = recent.from(index, 1);
    const consume = async (entries: readonly Entry[]) => {
      entry = entries[0];
    };
    if (entry === undefined) await member.log.readEarlier({ firstIndex: index, lastIndex: index, consume });
    return entry;
  }
}
