/**
 * The check that a leader makes every `--corrupt-check-time`: it hashes all it holds and compares that with what the others hold at
 * the same revision. Whoever differs from most members is named in a CORRUPT alarm; where nobody can tell who is wrong, member 0 is.
 */
import { formatId } from "../../membership/index.ts";
import { type HashKv, isFailure, type MvccStore } from "../../mvcc/index.ts";
import type { Logger } from "../../ports/index.ts";
import { findOutvoted } from "./outvoted.ts";
import type { MemberHash, PeerHash, PeerHashes } from "./peer-hashes.ts";

/** The leader's own data, those of the others, and what it does about a difference. */
export interface PeriodicCheckParts {
  readonly memberId: bigint;
  readonly store: Pick<MvccStore, "hashKv">;
  readonly peers: Pick<PeerHashes, "at">;
  readonly log: Logger;
  /** Resolves when everything that was committed before is applied; rejects when that cannot be known. */
  confirmRead(): Promise<void>;
  /** Raises a CORRUPT alarm for a member, 0n for an unknown one. */
  raise(memberId: bigint): void;
}

interface Comparison {
  /** The leader's hash at the revision that the others were asked for, and a later one. */
  readonly asked: HashKv;
  readonly later: HashKv;
  readonly answers: readonly (PeerHash & { readonly found: MemberHash })[];
  readonly memberCount: number;
}

/** Makes one check; rejects when this member could not find out what it holds itself. */
export async function checkPeriodically(parts: PeriodicCheckParts): Promise<void> {
  const { store, peers, log, memberId, confirmRead, raise } = parts;
  const asked = await hashOf(store);
  const all = await peers.at(asked.hashRevision);
  await confirmRead();
  const later = await hashOf(store);
  const answers = all.filter((peer): peer is PeerHash & { found: MemberHash } => peer.found !== undefined);
  const comparison = { asked, later, answers, memberCount: all.length + 1 };
  const accused = new Set([
    ...(changedUnasked(log, comparison) ? [memberId] : []),
    ...findAhead(parts, comparison),
    ...findDifferent(parts, comparison),
  ]);
  for (const id of accused) raise(id);
  log.info("finished peer corruption check", { "number-of-peers-checked": answers.length });
}

async function hashOf(store: Pick<MvccStore, "hashKv">): Promise<HashKv> {
  const outcome = await store.hashKv(0);
  if (isFailure(outcome)) throw new Error(`failed to hash the local key-value store: ${outcome.error}`);
  return outcome;
}

/** Returns whether the leader's own data changed without a write. */
function changedUnasked(log: Logger, { asked, later }: Comparison): boolean {
  const isSame = asked.hashRevision === later.hashRevision && asked.compactRevision === later.compactRevision;
  if (!isSame || asked.hash === later.hash) return false;
  log.warn("found hash mismatch", {
    ...{ "revision-1": asked.hashRevision, "compact-revision-1": asked.compactRevision, "hash-1": asked.hash },
    ...{ "revision-2": later.hashRevision, "compact-revision-2": later.compactRevision, "hash-2": later.hash },
  });
  return true;
}

/** Returns those who hold revisions, or a compaction, that the leader does not know; when most do, it is the leader who lacks them. */
function findAhead({ log, memberId }: PeriodicCheckParts, { later, answers, memberCount }: Comparison): bigint[] {
  const ahead: bigint[] = [];
  for (const { id, found } of answers) {
    const follower = { "follower-peer-id": formatId(id) };
    const isAhead = found.currentRevision > later.currentRevision;
    if (isAhead)
      log.warn("revision from follower must be less than or equal to leader's", {
        ...{ "leader-revision": later.currentRevision, "follower-revision": found.currentRevision, ...follower },
      });
    const isCompacted = found.compactRevision > later.compactRevision;
    if (isCompacted)
      log.warn("compact revision from follower must be less than or equal to leader's", {
        "leader-compact-revision": later.compactRevision,
        ...{ "follower-compact-revision": found.compactRevision, ...follower },
      });
    if (isAhead || isCompacted) ahead.push(id);
  }
  return ahead.length > memberCount / 2 ? [memberId] : ahead;
}

/** Returns those who hold something else than most members, or 0n when there is a difference and no majority. */
function findDifferent(
  { log, memberId }: PeriodicCheckParts,
  { asked, answers, memberCount }: Comparison,
): readonly bigint[] {
  const comparable = answers.filter(({ found }) => found.compactRevision === asked.compactRevision);
  const different = comparable.filter(({ found }) => found.hash !== asked.hash);
  for (const { id, found } of different)
    log.warn("same compact revision then hashes must match", {
      ...{ "leader-compact-revision": asked.compactRevision, "leader-hash": asked.hash },
      ...{ "follower-compact-revision": found.compactRevision, "follower-hash": found.hash },
      "follower-peer-id": formatId(id),
    });
  if (different.length === 0) return [];
  const votes = comparable.map(({ id, found }) => ({ id, hash: found.hash }));
  return findOutvoted([{ id: memberId, hash: asked.hash }, ...votes], memberCount) ?? [0n];
}
