/** Appends this member's entries to a timeline, after checking that the timeline holds the same history. */
import type { Entry } from "@etcd-ts/raft";
import { fingerprintOf, isArchiveDamage, type SegmentLink } from "../../archive/index.ts";
import { type Logger, ObjectStoreError, type Passwords } from "../../ports/index.ts";
import type { ArchiveProgress } from "./archive-progress.ts";
import type { BackupLog } from "./backup-parts.ts";
import type { RecentEntries } from "./recent-entries.ts";
import { withoutSecrets } from "./without-secrets.ts";

/** The timeline to write, and the sources of its entries. */
export interface SegmentWriterParts {
  readonly progress: ArchiveProgress;
  readonly recent: RecentEntries;
  readonly replicated: BackupLog;
  readonly log: Logger;
  readonly hash: Passwords["hash"];
  appliedIndex(): number;
  onGap(): void;
}

/** The outcome of `SegmentWriter.check`. `damaged` means that the timeline's end is unreadable, which only a new checkpoint repairs. */
export type Continuity = "continues" | "damaged" | { readonly reasonToBranch: string };

const segmentBytesMax = 2 * 1024 * 1024;

/** Writes the segments of one timeline. */
export class SegmentWriter {
  readonly #parts: SegmentWriterParts;
  /** The last segment that this member has written or checked. */
  #link: SegmentLink | undefined;
  /** The index of the first entry to upload to an empty timeline. */
  #startIndex = 1;

  constructor(parts: SegmentWriterParts) {
    this.#parts = parts;
  }

  /** Whether no other member has extended the timeline since this member last checked or extended it. */
  get isAtTail(): boolean {
    return this.#link?.name === this.#parts.progress.tail?.name;
  }

  /** Compares the end of the timeline with this member's log. Unless it must branch, `upload` may be called afterwards. */
  async check(): Promise<Continuity> {
    const { progress, replicated, appliedIndex } = this.#parts;
    await this.#removeDamagedTail();
    const { tail, timeline } = progress;
    const checkpoint = progress.checkpoints.at(-1);
    const endIndex = Math.max(tail?.index ?? 0, checkpoint?.index ?? 0);
    if (endIndex > appliedIndex()) await replicated.catchUp();
    if (endIndex > appliedIndex()) return { reasonToBranch: "the archive has entries that this cluster does not have" };
    this.#startIndex = appliedIndex() + 1;
    const own = tail && (await this.#entryAt(tail.index));
    let continuity: Continuity = "continues";
    let fingerprint = own && fingerprintOf(own);
    try {
      const archived = tail && fingerprintOf((await timeline.read(tail)).entries.at(-1)!);
      fingerprint ??= archived;
      if (fingerprint !== archived) return { reasonToBranch: "the archive has other entries than this cluster" };
      if (checkpoint !== undefined) await timeline.manifest(checkpoint);
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
      if (error instanceof ObjectStoreError && error.failure === "wrongKey") return { reasonToBranch: error.message };
      this.#parts.log.warn("found a damaged backup object; uploading a new snapshot", { error: error.message });
      continuity = "damaged";
    }
    this.#link = tail && { name: tail.name, fingerprint: fingerprint ?? "" };
    return continuity;
  }

  /** Uploads the entries that are applied now and not archived yet. Skips those that neither memory nor the log has any more. */
  async upload(): Promise<void> {
    const { progress, recent, replicated, log } = this.#parts;
    const { lastIndex } = recent;
    const nextIndex = () => (progress.archivedIndex ?? this.#startIndex - 1) + 1;
    while (nextIndex() <= lastIndex) {
      const firstIndex = nextIndex();
      if (firstIndex >= recent.firstIndex) {
        await this.#append(recent.from(firstIndex, segmentBytesMax));
        continue;
      }
      const consume = (entries: readonly Entry[]) => this.#append(entries);
      await replicated.readEarlier({ firstIndex, lastIndex: recent.firstIndex - 1, consume });
      if (nextIndex() > firstIndex) continue;
      const resumed = recent.from(recent.firstIndex, segmentBytesMax);
      if (resumed.length === 0) return;
      await this.#append(resumed);
      this.#parts.onGap();
      log.warn("the backup has a gap, because the log no longer has the entries; uploading a new snapshot", {
        "first-missing-index": firstIndex,
        "last-missing-index": resumed[0]!.index - 1,
      });
    }
  }

  /** Deletes a corrupt last segment if this member can upload its entries again. Some S3-compatible servers keep partial objects after a crash. */
  async #removeDamagedTail(): Promise<void> {
    const { progress, log } = this.#parts;
    const { tail, timeline } = progress;
    if (tail === undefined) return;
    try {
      await timeline.read(tail);
    } catch (error) {
      if (!isArchiveDamage(error)) throw error;
      if (!(error instanceof ObjectStoreError) || error.failure !== "damaged") return;
      if ((await this.#entryAt(tail.firstIndex)) === undefined || (await this.#entryAt(tail.index)) === undefined)
        return;
      log.warn("replacing a damaged backup object", { error: error.message });
      await timeline.store.delete(tail.name);
      await progress.readAll();
    }
  }

  async #append(entries: readonly Entry[]): Promise<void> {
    const { progress, recent, hash } = this.#parts;
    const [first, last] = [entries[0]!, entries.at(-1)!];
    const stamps = recent.stampsOf(first.index, last.index);
    const previous = progress.tail?.index === first.index - 1 ? this.#link : undefined;
    const known = stamps.findLast(({ revision }) => revision > 0) ?? progress.tail ?? progress.checkpoints[0];
    const content = { previous, stamps, entries: await withoutSecrets(entries, hash) };
    const segment = await progress.timeline.append(content, known?.revision ?? 1);
    progress.add(segment);
    this.#link = { name: segment.name, fingerprint: fingerprintOf(last) };
  }

  async #entryAt(index: number): Promise<Entry | undefined> {
    if (index > this.#parts.recent.lastIndex) return undefined;
    let [entry] = this.#parts.recent.from(index, 1);
    const consume = async (entries: readonly Entry[]) => {
      entry = entries[0];
    };
    if (entry === undefined) await this.#parts.replicated.readEarlier({ firstIndex: index, lastIndex: index, consume });
    return entry;
  }
}
