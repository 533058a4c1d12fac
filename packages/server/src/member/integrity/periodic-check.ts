/**
 * The leader's check every `--corrupt-check-time`: it hashes its store and compares the result with the peers' hashes
 * at the same revision. A CORRUPT alarm is raised for each member that differs from the majority, or for member 0 if
 * there is no majority. One is also raised for a follower that is ahead of the leader, and for a leader whose data
 * changed without a write.
 */

import type { Logger } from "../../ports/index.ts";
import { formatId } from "../../state/membership/index.ts";
import { type HashKv, isFailure, type MvccStore } from "../../state/mvcc/index.ts";
import { findOutvoted } from "./outvoted.ts";
import type { CheckParts, MemberHash, PeerHash } from "./peer-hashes.ts";

interface Comparison {
  /**
   * `asked` is the leader's own hash at the revision that it requested from the peers. `later` is the leader's hash
   * after the peers responded.
   */
  readonly asked: HashKv;
  readonly later: HashKv;
  readonly answers: readonly (PeerHash & { readonly found: MemberHash })[];
  readonly memberCount: number;
}

/**
 * Runs one check. `confirmRead` is a linearizable read. Rejects if that read fails, or if the local store cannot be
 * hashed.
 */
export async function checkPeriodically(parts: CheckParts, confirmRead: () => Promise<void>): Promise<void> {
  const { store, peers, log, memberId, raise } = parts;
  const asked = await hashOf(store);
  const all = await peers.at(asked.hashRevision);
  await confirmRead();

  const later = await hashOf(store);
  const answers = all.filter((peer): peer is PeerHash & { found: MemberHash } => peer.found !== undefined);
  const comparison = { asked, later, answers, memberCount: all.length + 1 };
  const accused = new Set([
    ...(changedUnexpectedly(log, comparison) ? [memberId] : []),
    ...findAhead(parts, comparison),
    ...findDifferent(parts, comparison),
  ]);

  for (const id of accused) raise(id);
  log.info("finished peer corruption check", { "number-of-peers-checked": answers.length });
}

async function hashOf(store: MvccStore): Promise<HashKv> {
  const outcome = await store.hashKv(0);
  if (isFailure(outcome)) throw new Error(`failed to hash the local key-value store: ${outcome.error}`);
  return outcome;
}

/** Returns whether the leader's own data changed without a write. */
function changedUnexpectedly(log: Logger, { asked, later }: Comparison): boolean {
  const isSame = asked.hashRevision === later.hashRevision && asked.compactRevision === later.compactRevision;
  if (!isSame || asked.hash === later.hash) return false;

  log.warn("found hash mismatch", {
    "revision-1": asked.hashRevision,
    "compact-revision-1": asked.compactRevision,
    "hash-1": asked.hash,
    "revision-2": later.hashRevision,
    "compact-revision-2": later.compactRevision,
    "hash-2": later.hash,
  });

  return true;
}

/**
 * Returns the followers whose revision or compact revision is ahead of the leader's. If a majority is ahead, returns
 * the leader instead.
 */
function findAhead({ log, memberId }: CheckParts, { later, answers, memberCount }: Comparison): bigint[] {
  const ahead: bigint[] = [];
  for (const { id, found } of answers) {
    const follower = { "follower-peer-id": formatId(id) };
    const isAhead = found.currentRevision > later.currentRevision;
    if (isAhead)
      log.warn("revision from follower must be less than or equal to leader's", {
        "leader-revision": later.currentRevision,
        "follower-revision": found.currentRevision,
        ...follower,
      });

    const isCompacted = found.compactRevision > later.compactRevision;
    if (isCompacted)
      log.warn("compact revision from follower must be less than or equal to leader's", {
        "leader-compact-revision": later.compactRevision,
        "follower-compact-revision": found.compactRevision,
        ...follower,
      });

    if (isAhead || isCompacted) ahead.push(id);
  }
  return ahead.length > memberCount / 2 ? [memberId] : ahead;
}

/** Returns the members whose hash differs from the majority's, or `[0n]` if hashes differ and there is no majority. */
function findDifferent({ log, memberId }: CheckParts, { asked, answers, memberCount }: Comparison): readonly bigint[] {
  const comparable = answers.filter(({ found }) => found.compactRevision === asked.compactRevision);
  const different = comparable.filter(({ found }) => found.hash !== asked.hash);
  for (const { id, found } of different)
    log.warn("same compact revision then hashes must match", {
      "leader-compact-revision": asked.compactRevision,
      "leader-hash": asked.hash,
      "follower-compact-revision": found.compactRevision,
      "follower-hash": found.hash,
      "follower-peer-id": formatId(id),
    });

  if (different.length === 0) return [];

  const votes = comparable.map(({ id, found }) => ({ id, hash: found.hash }));
  return findOutvoted([{ id: memberId, hash: asked.hash }, ...votes], memberCount) ?? [0n];
}
