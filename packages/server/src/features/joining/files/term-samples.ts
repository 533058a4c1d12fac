/**
 * The samples of a member's recent terms (`entry-samples.ts`). They are stored in `member/term-samples`, because a
 * restarted member's log begins at its last snapshot. Without the file, the member only detects fewer conflicts, so a
 * failed write is not an error.
 */
import type { Entry, MemoryStorage } from "@etcd-ts/raft";
import { type Member, type MemberOptions, memberPaths } from "../../../member/index.ts";
import { type Disk, DiskError, readTextFile, replaceTextFile } from "../../../ports/index.ts";
import {
  type EntrySample,
  formatSamples,
  parseSamples,
  sampleOf,
  samplesMax,
  samplesUpTo,
} from "../copies/entry-samples.ts";
import type { Position } from "../copies/log-summary.ts";

/** The state of a starting member from which the samples of its log's terms are rebuilt. */
export interface SampledLog {
  readonly raftLog: MemoryStorage;
  /** The last entry that is known to be committed. */
  readonly commit: Position;
  /** The text of the stored samples, as returned by `readTermSamples`. */
  readonly stored: string;
}

/** Returns the text of the stored samples; empty if there are none. */
export async function readTermSamples(disk: Disk, options: MemberOptions): Promise<string> {
  return (await readTextFile(disk, pathOf(options))) ?? "";
}

/** Samples the first two committed entries of each term, and stores them in the background. */
export class TermSamples {
  /** The samples of the recent terms, oldest first. */
  all: readonly EntrySample[];
  readonly #member: Member;
  #last: Position;
  #storedText: string;
  #saving: Promise<void> = Promise.resolve();

  constructor(member: Member, { raftLog, commit, stored }: SampledLog) {
    this.#member = member;
    this.#last = commit;
    this.#storedText = stored;

    // Use the stored samples only for compacted entries, and prefer the log otherwise: a forced start may have replaced
    // an entry whose commit was not durable.
    const compacted = parseSamples(stored).filter(({ index }) => index < raftLog.firstIndex());
    const isNeeded = ({ term, isFirst }: EntrySample) =>
      isFirst === true || compacted.filter((one) => one.term === term).length < 2;
    this.all = [...compacted, ...samplesUpTo(raftLog, commit.index).filter(isNeeded)].slice(-samplesMax);
    this.#save();
  }

  /** Receives newly applied entries, and samples any that are among the first two of their term. */
  follow(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined || last.index <= this.#last.index) return;

    const hasBoth = this.all.at(-2)?.term === last.term;
    if (!hasBoth) for (const entry of entries) this.#take(entry);
    this.#last = { index: last.index, term: last.term };
  }

  #take(entry: Entry): void {
    const previous = this.#last;
    if (entry.index <= previous.index) return;
    this.#last = { index: entry.index, term: entry.term };
    if (this.all.at(-2)?.term === entry.term) return;

    const isFirst = entry.index === previous.index + 1 && entry.term > previous.term;
    this.all = [...this.all, { ...sampleOf(entry), isFirst }].slice(-samplesMax);
    this.#save();
  }

  #save(): void {
    const { ports, options, lifetime } = this.#member;

    this.#saving = this.#saving.then(async () => {
      const text = formatSamples(this.all);
      if (text === this.#storedText || lifetime.isOver) return;

      try {
        await replaceTextFile(ports.disk, { path: pathOf(options), text });
        this.#storedText = text;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        ports.log.warn("failed to record the samples of a term", { error: error.message });
      }
    });
  }
}

function pathOf(options: MemberOptions): string {
  return memberPaths(options).termSamples;
}
