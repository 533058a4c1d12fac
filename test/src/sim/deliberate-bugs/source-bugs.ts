/**
 * Realistic bugs in Raft and the member, each of which one invariant check must report. Few of them ever reach a client
 * in a schedule, because that also takes a crash or a partition at the right moment.
 */
import type { SourcePatch } from "./source-patch.ts";

/** A bug, a schedule that exposes it, and the violation that it must cause. */
export interface SourceBug extends SourcePatch {
  readonly name: string;
  readonly hosts: number;
  /** The length of the schedule; default: 10. */
  readonly seconds?: number;
  readonly seed: number;
  readonly complaint: RegExp;
}

/** The bugs, by the names that `npm run suite -- sim --bug NAME` takes. */
export const sourceBugs: readonly SourceBug[] = [
  {
    name: "unsynced-vote",
    file: "server/dist/member/raft/raft-driver.js",
    find: "state.term !== known.term || state.vote !== known.vote ||",
    replace: "",
    hosts: 3,
    seed: 1,
    complaint: /grants a vote in term \d+ before it is durable/,
  },
  {
    name: "old-term-commit",
    file: "raft/dist/log/raft-log.js",
    find: "index <= this.committed || !this.matchesTerm(index, term)",
    replace: "index <= this.committed",
    hosts: 3,
    seed: 8,
    complaint: /by counting its replicas/,
  },
  {
    name: "follower-read-without-quorum",
    file: "raft/dist/core/reads.js",
    find: "quorumAgreedOn(raft, new Map().set(raft.id, 1).set(from, 1)) === 1",
    replace: "true",
    hosts: 5,
    seed: 1,
    complaint: /confirms a read without a quorum/,
  },
  {
    name: "leader-before-own-vote",
    file: "raft/dist/core/candidate.js",
    find: "!config.asyncStorageWrites || tracker.hasGranted(id)",
    replace: "true",
    hosts: 3,
    seed: 4,
    complaint: /leads before its term is durable/,
  },
  {
    name: "unsynced-entries",
    file: "server/dist/member/raft/raft-driver.js",
    find: "message.entries.length > 0 || this.#mustSync(hardState)",
    replace: "this.#mustSync(hardState)",
    hosts: 3,
    seed: 1,
    complaint: /acknowledges entry \d+ in term \d+ before it is durable/,
  },
  {
    name: "read-before-first-commit",
    file: "raft/dist/core/reads.js",
    find: "raft.log.matchesTerm(raft.log.committed, raft.term)",
    replace: "true",
    hosts: 3,
    seed: 16,
    complaint: /gets the read index \d+, but \d+ was committed/,
  },
  {
    name: "vote-for-a-shorter-log",
    file: "raft/dist/core/election.js",
    find: "mayVote && raft.log.isUpToDate({ index: request.index, term: request.logTerm })",
    replace: "mayVote",
    hosts: 3,
    seed: 1,
    complaint: /a candidate whose log is behind its own/,
  },
  {
    name: "heartbeat-beyond-match",
    file: "raft/dist/core/replication.js",
    find: "Math.min(to.match, raft.log.released)",
    replace: "raft.log.released",
    hosts: 3,
    seed: 1,
    complaint: /not on that follower's disk/,
  },
  {
    name: "commit-beyond-append",
    file: "raft/dist/log/raft-log.js",
    find: "Math.min(request.commit, last)",
    replace: "Math.min(request.commit, this.lastIndex())",
    hosts: 3,
    seconds: 20,
    seed: 19,
    complaint: /beyond what a leader's message has matched/,
  },
  {
    name: "read-index-of-earlier-process",
    file: "server/dist/member/requests/read-rounds.js",
    find: "scratchView.getBigUint64(0) !== this.#parts.nonce",
    replace: "false",
    hosts: 3,
    seed: 2,
    complaint: /a read index that was requested before the read began/,
  },
  {
    name: "unsynced-change-commit",
    file: "server/dist/member/raft/change-commits.js",
    find: "pending.length === 0 ? undefined : pending[0].index - 1",
    replace: "undefined",
    hosts: 3,
    seed: 1,
    complaint: /applies the change \d+ before its commit is durable/,
  },
  {
    name: "renewal-keeps-checkpoint",
    file: "server/dist/member/cluster/lease-calls.js",
    find: "if (!withdrawCheckpoint)",
    replace: "if (true)",
    hosts: 3,
    seed: 15,
    complaint: /but a renewal promised/,
  },
  {
    name: "unchecked-request-id",
    file: "server/dist/member/raft/deduplicating-appender.js",
    find: "!idHistory.reserve(request.name, status)",
    replace: "false",
    hosts: 3,
    seed: 1,
    complaint: /a request ID was applied twice/,
  },
  {
    name: "request-id-beyond-window",
    file: "server/dist/member/request-ids/request-id-history.js",
    find: "index >= firstIndex && revision >= this.#baseRevision",
    replace: "true",
    hosts: 3,
    seed: 1,
    complaint: /a request ID was applied twice/,
  },
  {
    name: "request-id-of-earlier-term",
    file: "server/dist/member/raft/deduplicating-appender.js",
    find: "this.#appliedTerm === this.#parts.node.basicStatus().term",
    replace: "true",
    hosts: 3,
    seed: 20,
    complaint: /a request ID was applied twice/,
  },
  {
    name: "barrier-opens-early",
    file: "server/dist/member/raft/unsynced-entries.js",
    find: " && this.#waiters[0].index <= index",
    replace: "",
    hosts: 3,
    seed: 2,
    complaint: /lets its store take entry \d+ before it is durable/,
  },
  {
    name: "mark-before-sync",
    file: "server/dist/storage/wal/log-writer.js",
    find: "if (group.mustSync)",
    replace: "if (true)",
    hosts: 1,
    seed: 1,
    complaint: /as synced up to byte \d+ before that is durable/,
  },
  {
    name: "needed-segment-removed",
    file: "server/dist/storage/wal/wal.js",
    find: "firstIndex <= index",
    replace: "true",
    hosts: 3,
    seed: 3,
    complaint: /which a restart from its snapshot at entry \d+ needs/,
  },
  {
    name: "overwritten-entry-sent",
    file: "server/dist/storage/wal/committed-collector.js",
    find: "this.#entries.length = Math.max(0, position);",
    replace: "return;",
    hosts: 3,
    seed: 12,
    complaint: /sends entry \d+ with term \d+, not/,
  },
  {
    name: "replaced-entry-sent",
    file: "server/dist/storage/wal/committed-collector.js",
    find: "this.terms.termAt(index) !== term",
    replace: "false",
    hosts: 5,
    seed: 12,
    complaint: /sends entry \d+ with term \d+, not|another entry was committed there/,
  },
  {
    name: "unsynced-shutdown",
    file: "server/dist/storage/wal/log-writer.js",
    find: "this.#encoder.length > 0 || this.#unsynced",
    replace: "false",
    hosts: 1,
    seed: 1,
    complaint: /has shut down before/,
  },
];

/** Returns the bug with this name. Throws if there is none. */
export function sourceBugNamed(name: string): SourceBug {
  const bug = sourceBugs.find((each) => each.name === name);
  if (bug !== undefined) return bug;
  throw new Error(`unknown bug "${name}": use one of ${sourceBugs.map((each) => each.name).join(", ")}`);
}
