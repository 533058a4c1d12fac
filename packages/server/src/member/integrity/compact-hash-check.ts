/**
 * The leader's comparison of the hashes that members compute during compaction (`CompactHashCheck`). It is cheap,
 * because it needs no extra hashing. If some member has no hash for a revision, the next older revision is tried.
 */

import { formatGoDuration } from "../../lib/go-duration.ts";
import { formatId } from "../../state/membership/index.ts";
import type { HashKv } from "../../state/mvcc/index.ts";
import { findOutvoted, type Vote } from "./outvoted.ts";
import type { CheckParts, PeerHash } from "./peer-hashes.ts";

/** Compares compaction hashes across members, skipping revisions on which all have already agreed. */
export class CompactHashCheck {
  readonly #parts: CheckParts;
  /** The newest revision at which all members had the same hash. */
  #checkedRevision = 0;

  constructor(parts: CheckParts) {
    this.#parts = parts;
  }

  /** Runs one check, and raises an alarm on a mismatch. */
  async run(): Promise<void> {
    const { memberId, store, peers, log, timeoutMs } = this.#parts;
    const timeout = formatGoDuration(timeoutMs);
    log.info("starting compact hash check", { "local-member-id": formatId(memberId), timeout });

    const unchecked = store.compactionHashes.filter(({ hashRevision }) => hashRevision > this.#checkedRevision);
    let checkedCount = 0;
    for (const own of unchecked) {
      checkedCount++;
      const responses = await peers.at(own.hashRevision);
      if (responses.length > 0 && this.#compare(own, responses)) break;
    }

    log.info("finished compaction hash check", { "number-of-hashes-checked": checkedCount });
  }

  /**
   * Compares the hashes at one revision. Returns whether the result is conclusive: all members agree, or there is a
   * mismatch.
   */
  #compare(own: HashKv, responses: readonly PeerHash[]): boolean {
    const { memberId, log } = this.#parts;
    const votes: Vote[] = [{ id: memberId, hash: own.hash }];
    for (const { id, found } of responses) {
      if (found?.compactRevision === own.compactRevision) votes.push({ id, hash: found.hash });
      else {
        const reason =
          found === undefined
            ? "no response"
            : `the peer's CompactRevision ${found.compactRevision} doesn't match leader's ` +
              `CompactRevision ${own.compactRevision}`;
        const who = { "leader-id": formatId(memberId), "peer-id": formatId(id) };
        log.warn("Skipped peer's hash", { "number-of-peers": responses.length, ...who, reason });
      }
    }

    if (votes.some(({ hash }) => hash !== own.hash)) {
      this.#reportMismatch(own, { votes, memberCount: responses.length + 1 });
      return true;
    }

    const checked = { "number-of-peers-checked": votes.length - 1 };
    const revisions = { revision: own.hashRevision, compactRevision: own.compactRevision };
    if (votes.length > responses.length) {
      log.info("successfully checked hash on whole cluster", { ...checked, ...revisions });
      this.#checkedRevision = own.hashRevision;
      return true;
    }

    log.warn("skipped revision in compaction hash check; was not able to check all peers", {
      ...checked,
      "number-of-peers": responses.length,
      ...revisions,
    });

    return false;
  }

  #reportMismatch(own: HashKv, { votes, memberCount }: { votes: readonly Vote[]; memberCount: number }): void {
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
        "Detected compaction hash mismatch but cannot identify the corrupted members, " +
          "so intentionally set the memberID as 0",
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
