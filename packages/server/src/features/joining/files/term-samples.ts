/**
 * The samples of a member's recent terms (`entry-samples.ts`). They are stored in `member/term-samples`, because a
 * restarted member's log begins at its last snapshot. Without the file, the member only detects fewer conflicts, so a
 * failed write is not an error.
 */
import type { Entry, MemoryStorage } from "@etcd-ts/raft";
import { type Member, memberPaths } from "../../../member/index.ts";
import { DiskError, replaceTextFile } from "../../../ports/index.ts";
import {
  type EntrySample,
  formatSamples,
  parseSamples,
  sampleOf,
  samplesMax,
  samplesUpTo,
} from "../copies/entry-samples.ts";
import type { Position } from "../copies/log-summary.ts";

/** Samples the first two committed entries of each term, and stores them in the background. */
export class TermSamples {
  /** The samples of the recent terms, oldest first. */
  all: readonly EntrySample[];
  readonly #member: Member;
  #storedText: string;
  #saving: Promise<void> = Promise.resolve();

  /** Rebuilds the samples from the `stored` text, and from the log up to the committed entry `commit`. */
  constructor(member: Member, { raftLog, commit }: { raftLog: MemoryStorage; commit: number }, stored: string) {
    this.#member = member;
    this.#storedText = stored;

    // Use the stored samples only for compacted entries, and prefer the log otherwise: a forced start may have replaced
    // an entry whose commit was not durable.
    const compacted = parseSamples(stored).filter(({ index }) => index < raftLog.firstIndex());
    const isNeeded = ({ term, isFirst }: EntrySample) =>
      isFirst === true || compacted.filter((one) => one.term === term).length < 2;
    this.all = [...compacted, ...samplesUpTo(raftLog, commit).filter(isNeeded)].slice(-samplesMax);
    this.#save();
  }

  /** Samples the applied entries after `known` that are among the first two of their term. */
  follow(entries: readonly Entry[], known: Position): void {
    if (this.all.at(-2)?.term === entries.at(-1)?.term) return;

    let previous = known;
    for (const entry of entries.filter(({ index }) => index > known.index)) {
      if (this.all.at(-2)?.term !== entry.term) {
        const isFirst = entry.index === previous.index + 1 && entry.term > previous.term;
        this.all = [...this.all, { ...sampleOf(entry), isFirst }].slice(-samplesMax);
        this.#save();
      }
      previous = entry;
    }
  }

  #save(): void {
    const { ports, options, lifetime } = this.#member;

    this.#saving = this.#saving.then(async () => {
      const text = formatSamples(this.all);
      if (text === this.#storedText || lifetime.isOver) return;

      try {
        await replaceTextFile(ports.disk, { path: memberPaths(options).termSamples, text });
        this.#storedText = text;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        ports.log.warn("failed to record the samples of a term", { error: error.message });
      }
    });
  }
}
