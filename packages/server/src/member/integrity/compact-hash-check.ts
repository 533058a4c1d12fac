/**
 * The check that a leader makes of the hashes which members take when they compact (`CompactHashCheck`): it costs next to nothing,
 * because nobody hashes anything for it. A revision is checked when all members have its hash; until then the next older one is tried.
 */
import { formatGoDuration } from "../../lib/go-duration.ts";
import { formatId } from "../../membership/index.ts";
import type { HashKv, MvccStore } from "../../mvcc/index.ts";
import type { Logger } from "../../ports/index.ts";
import { findOutvoted, type Vote } from "./outvoted.ts";
import type { PeerHash, PeerHashes } from "./peer-hashes.ts";

/** The hashes of the leader and of the others, and what it does about a difference. */
export interface CompactHashCheckParts {
  readonly memberId: bigint;
  readonly store: Pick<MvccStore, "compactionHashes">;
  readonly peers: Pick<PeerHashes, "at">;
  readonly log: Logger;
  readonly timeoutMs: number;
  /** Raises a CORRUPT alarm for a member, 0n for an unknown one. */
  raise(memberId: bigint): void;
}

/** Compares the hashes of compactions, each revision until all members agreed on it. */
export class CompactHashCheck {
  readonly #parts: CompactHashCheckParts;
  /** The newest revision that all members agreed on. */
  #checkedRevision = 0;

  constructor(parts: CompactHashCheckParts) {
    this.#parts = parts;
  }

  /** Makes one check; a difference raises an alarm. */
  async run(): Promise<void> {
    const { memberId, store, peers, log, timeoutMs } = this.#parts;
    const timeout = formatGoDuration(timeoutMs);
    log.info("starting compact hash check", { "local-member-id": formatId(memberId), timeout });
    const unchecked = store.compactionHashes.filter(({ hashRevision }) => hashRevision > this.#checkedRevision);
    let checkedCount = 0;
    for (const own of unchecked) {
      checkedCount++;
      const answers = await peers.at(own.hashRevision);
      if (answers.length > 0 && this.#compare(own, answers)) break;
    }
    log.info("finished compaction hash check", { "number-of-hashes-checked": checkedCount });
  }

  /** Returns whether the revision settles the matter: all members agree on it, or some were found to differ. */
  #compare(own: HashKv, answers: readonly PeerHash[]): boolean {
    const { memberId, log } = this.#parts;
    const votes: Vote[] = [{ id: memberId, hash: own.hash }];
    for (const { id, found } of answers) {
      if (found?.compactRevision === own.compactRevision) votes.push({ id, hash: found.hash });
      else {
        const reason =
          found === undefined
            ? "no response"
            : `the peer's CompactRevision ${found.compactRevision} doesn't match leader's CompactRevision ${own.compactRevision}`;
        const who = { "leader-id": formatId(memberId), "peer-id": formatId(id) };
        log.warn("Skipped peer's hash", { "number-of-peers": answers.length, ...who, reason });
      }
    }
    if (votes.some(({ hash }) => hash !== own.hash)) {
      this.#accuse(own, { votes, memberCount: answers.length + 1 });
      return true;
    }
    const checked = { "number-of-peers-checked": votes.length - 1 };
    const revisions = { revision: own.hashRevision, compactRevision: own.compactRevision };
    if (votes.length > answers.length) {
      log.info("successfully checked hash on whole cluster", { ...checked, ...revisions });
      this.#checkedRevision = own.hashRevision;
      return true;
    }
    log.warn("skipped revision in compaction hash check; was not able to check all peers", {
      ...checked,
      "number-of-peers": answers.length,
      ...revisions,
    });
    return false;
  }

  #accuse(own: HashKv, { votes, memberCount }: { votes: readonly Vote[]; memberCount: number }): void {
    const { memberId, log, raise } = this.#parts;
    const leader = {
      "leader-id": formatId(memberId),
      "leader-revision": own.hashRevision,
      "leader-compact-revision": own.compactRevision,
      "leader-hash": own.hash,
    };
    const outvoted = findOutvoted(votes, memberCount);
    if (outvoted === undefined) {
      log.error(
        "Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0",
        leader,
      );
      raise(0n);
    }
    const accused = votes.filter(({ id }) => outvoted?.includes(id) ?? true);
    for (const hash of new Set(accused.map((vote) => vote.hash))) {
      const ids = accused.filter((vote) => vote.hash === hash).map(({ id }) => formatId(id));
      const found = { "peer-hash": hash, "peer-ids": ids.join(","), "quorum-exist": outvoted !== undefined };
      log.error("Detected compaction hash mismatch", { ...leader, ...found });
    }
    for (const id of outvoted ?? []) raise(id);
  }
}
