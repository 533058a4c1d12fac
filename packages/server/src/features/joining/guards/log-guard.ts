/**
 * Compares this member's log with those of its peers whenever they connect (ADR 0034). Raft assumes that a voter has
 * every entry that it has acknowledged. A reverted disk breaks that assumption. The affected member cannot detect this
 * alone, but any peer that has those entries can reveal it.
 *
 * Invariants:
 * - A member helps to elect no candidate, itself included, that lacks an entry which a peer has reported as committed.
 * - Nor, after its data was reverted, one that is behind the longest log that it then found (`Resumption`).
 * - A member that has just started lets a connected voter with a later log win, if that takes at most three election
 *   timeouts. It also waits for such a voter that is about to connect (`waiting-voters.ts`).
 * - A member stops, and keeps its data, if a peer has continued with a history that lacks one of the member's committed
 *   entries.
 * - A member stops, and keeps its data, if its entries of a term come from a different leader than the cluster's
 *   (`entry-samples.ts`).
 *
 * These rules do not make any election fail: with intact disks, a candidate that lacks a committed entry cannot win
 * anyway.
 */
import { type Entry, type MemoryStorage, type Message, MessageType } from "@etcd-ts/raft";
import type { Member, MessageFilter } from "../../../member/index.ts";
import type { LinkHeaders, PeerGuard } from "../../../ports/index.ts";
import { formatId, formatLineage } from "../../../state/membership/index.ts";
import {
  areInConflict,
  contradicts,
  type EntrySample,
  formatSamples,
  parseSamples,
  sampleOf,
} from "../copies/entry-samples.ts";
import {
  findConflict,
  formatLogSummary,
  isBehind,
  type LogSummary,
  type Position,
  parseLogSummary,
  positionAt,
  termStartsMax,
  termStartsUpTo,
} from "../copies/log-summary.ts";
import { divergedWait, type WaitRecord } from "../decide/wait-causes.ts";
import { TermSamples } from "../files/term-samples.ts";
import { generationHeader } from "./generation-guard.ts";
import type { WaitingVoters } from "./waiting-voters.ts";

const header = "x-etcd-log";
const samplesHeader = "x-etcd-log-samples";
/** The peer header that is present if the sender has a leader. */
const leaderHeader = "x-etcd-log-leader";

/**
 * How many election timeouts a starting member waits for voters that have neither connected nor refused a connection.
 */
const listeningTimeouts = 0.5;
/**
 * How many election timeouts a member waits for a connected voter with a later log to win, before it supports other
 * candidates.
 */
const deferenceTimeouts = 3;

/** The member that a guard protects, and a callback that stops it. */
export interface LogGuardParts {
  readonly member: Member;
  readonly raftLog: MemoryStorage;
  /** Whether the member got its ID during this start, and so cannot have lost any votes or entries. */
  readonly isNew: boolean;
  /** The text of the stored term samples, as `readStoredNotes` returns it. */
  readonly storedSamples: string;
  /** The voters that wait with reverted data; undefined for a new member. */
  readonly waitingVoters: Pick<WaitingVoters, "ends"> | undefined;
  beginWait(record: WaitRecord): void;
}

/** The part of a peer's log that matters for elections. */
interface PeerLog {
  /**
   * The end of the peer's log when the peer first connected. It includes every entry that this member acknowledged to
   * that peer before this member's current start.
   */
  readonly firstEnd: Position;
  readonly commit: Position;
}

/**
 * Checks the peers' logs and filters election messages for one running member. Create it before the member receives any
 * peer traffic.
 */
export class LogGuard implements PeerGuard, MessageFilter {
  readonly #parts: LogGuardParts;
  readonly #peers = new Map<bigint, PeerLog>();
  /** The peers whose addresses have refused a connection. */
  readonly #gone = new Set<bigint>();
  readonly #listensUntilMs: number;
  #defersUntilMs: number | undefined;
  /**
   * The last log index at the time of a forced start; 0 after a normal start. Until that index is applied, peers get no
   * log summary, because this member's generation is not up to date yet.
   */
  readonly #forcedIndex: number;
  #commit: Position;
  #termStarts: readonly Position[];
  readonly #samples: TermSamples;
  #loggedIndex = 0;

  constructor(parts: LogGuardParts) {
    const { member, raftLog } = parts;
    const { options } = member;
    this.#parts = parts;
    this.#listensUntilMs = member.ports.clock.nowMs() + (parts.isNew ? 0 : listeningTimeouts * options.electionMs);
    this.#forcedIndex = options.forceNewCluster === true ? raftLog.lastIndex() : 0;

    const stored = Math.max(raftLog.initialState().hardState.commit, member.appliedIndex, raftLog.firstIndex() - 1);
    this.#commit = positionAt(raftLog, Math.min(stored, raftLog.lastIndex()));
    this.#termStarts = termStartsUpTo(raftLog, this.#commit.index);
    this.#samples = new TermSamples(member, { raftLog, commit: this.#commit.index }, parts.storedSamples);
    member.events.entriesApplied.subscribe((entries) => this.#follow(entries));
  }

  /** The summary of this member's log, and the samples of its recent terms. */
  get summary(): { readonly log: LogSummary; readonly samples: readonly EntrySample[] } {
    return {
      log: { end: this.#end(), commit: this.#commit, termStarts: this.#termStarts },
      samples: this.#samples.all,
    };
  }

  headers(): Record<string, string> {
    const { appliedIndex, leaderId } = this.#parts.member;
    if (appliedIndex < this.#forcedIndex) return {};

    return {
      [header]: formatLogSummary(this.summary.log),
      [samplesHeader]: formatSamples(this.#samples.all),
      ...(leaderId !== 0n && { [leaderHeader]: formatId(leaderId) }),
    };
  }

  refusal(peerId: bigint, headers: LinkHeaders): string | undefined {
    const { membership, memberId } = this.#parts.member;

    // Logs of different generations differ by design, and `GenerationGuard` decides between them.
    const isComparable = headers[generationHeader] === formatLineage(membership.generations);
    const summary = isComparable ? parseLogSummary(headers[header]) : undefined;
    if (summary === undefined || peerId === memberId || membership.member(peerId) === undefined) {
      this.#peers.delete(peerId);
      return undefined;
    }

    this.#peers.set(peerId, { firstEnd: this.#peers.get(peerId)?.firstEnd ?? summary.end, commit: summary.commit });
    return this.#checkHistory(peerId, summary) ?? this.#checkSamples(peerId, summary, headers);
  }

  /**
   * Returns whether Raft may receive a message. Dropping election messages is safe, because the candidate then starts
   * another election.
   */
  admits(message: Message): boolean {
    const { type } = message;
    if (type === MessageType.vote || type === MessageType.preVote)
      return this.#mayElect({ index: message.index, term: message.logTerm });
    if (type === MessageType.voteResp || type === MessageType.preVoteResp)
      return message.reject || this.#mayElect(this.#end());
    return type !== MessageType.app || this.#agreesWith(message);
  }

  onGone(id: bigint): void {
    if (this.#isListening()) this.#gone.add(id);
  }

  /** Returns whether the member has just started, and a voter may still be about to report its log. */
  #isListening(): boolean {
    const { membership, memberId, cluster, ports } = this.#parts.member;
    const isAwaited = (id: bigint) => id !== memberId && !this.#gone.has(id) && !cluster.connectionOf(id).isConnected;

    return ports.clock.nowMs() < this.#listensUntilMs && membership.voters.some(({ id }) => isAwaited(id));
  }

  #mayElect(candidate: Position): boolean {
    const { member } = this.#parts;
    const { membership } = member;
    const nowMs = member.ports.clock.nowMs();
    if (this.#isListening()) return false;

    // Let the request pass if the candidate's log is behind this member's, because Raft itself refuses such a
    // candidate.
    if (isBehind(candidate, this.#end())) return true;

    const resumption = member.options.terms?.resumption;
    if (resumption !== undefined && isBehind(candidate, resumption.end)) return false;
    if (this.#parts.waitingVoters?.ends.some((end) => isBehind(candidate, end))) return false;

    const peers = [...this.#peers].filter(([id]) => membership.member(id) !== undefined);
    const ahead = peers.find(([, { commit }]) => isBehind(candidate, commit));
    if (ahead !== undefined) {
      this.#logRefusal(...ahead);
      return false;
    }

    // Wait for a connected voter with a later log to win, because after a power loss a peer may not know that its last
    // entries were committed.
    const canWin = (id: bigint) =>
      membership.member(id)?.isLearner === false && member.cluster.connectionOf(id).isConnected;
    if (!peers.some(([id, { firstEnd }]) => isBehind(candidate, firstEnd) && canWin(id))) return true;

    this.#defersUntilMs ??= nowMs + deferenceTimeouts * member.options.electionMs;
    return nowMs >= this.#defersUntilMs;
  }

  /**
   * If the peer has committed conflicting entries and its last commit has a later term than this member's, stops
   * this member and returns the reason for refusing the peer.
   */
  #checkHistory(peerId: bigint, summary: LogSummary): string | undefined {
    const own = this.#commit;
    const conflict = summary.commit.term > own.term ? findConflict(summary, own) : undefined;
    if (conflict === undefined) return undefined;

    const evidence =
      `member ${formatId(peerId)} has committed entry ${conflict.index} of term ${conflict.term}, ` +
      `and this member entry ${own.index} of term ${own.term}`;
    this.#parts.beginWait(divergedWait(evidence));
    return "the two members have committed different entries";
  }

  /**
   * Checks whether this member and the peer have entries from different leaders of one term. If so, the member without
   * a leader must stop, or else the one with fewer committed entries.
   */
  #checkSamples(peerId: bigint, summary: LogSummary, headers: LinkHeaders): string | undefined {
    const { member, raftLog } = this.#parts;
    const isForeign = (sample: EntrySample) =>
      contradicts(raftLog, sample) || this.#samples.all.some((own) => areInConflict(own, sample));
    const conflict = parseSamples(headers[samplesHeader]).find(isForeign);
    if (conflict === undefined) return undefined;

    const hasLeader = member.leaderId !== 0n;
    const hasPeerLeader = headers[leaderHeader] !== undefined;
    const mustStop = hasLeader === hasPeerLeader ? isBehind(this.#commit, summary.commit) : hasPeerLeader;
    if (mustStop) this.#stopAsDiverged(peerId, conflict);
    return "the two members have entries from different leaders of one term";
  }

  /**
   * Returns false, and stops the member, if an append from the leader has an entry with the same index and term as a
   * local entry, but different content.
   */
  #agreesWith({ from, term, index, entries }: Message): boolean {
    const { member, raftLog } = this.#parts;
    const overlap = raftLog.lastIndex() - index;
    if (overlap <= 0) return true;

    // Skip the comparison for a leader of an earlier term, or a second leader of the current term: Raft itself handles
    // both cases.
    const isRival = term === member.term && member.leaderId !== 0n && member.leaderId !== from;
    if (term < member.term || isRival) return true;

    const isDifferent = (entry: Entry) =>
      raftLog.term(entry.index) === entry.term && contradicts(raftLog, sampleOf(entry));
    const conflict = entries.slice(0, overlap).find(isDifferent);
    if (conflict !== undefined) this.#stopAsDiverged(from, conflict);
    return conflict === undefined;
  }

  #stopAsDiverged(peerId: bigint, { index, term }: Position): void {
    const peer = formatId(peerId);
    const evidence = `member ${peer} has entry ${index} from another leader of term ${term} than this member`;
    this.#parts.beginWait(divergedWait(evidence));
  }

  /** Records the start of each term, because compaction removes that information from the log. */
  #follow(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined || last.index <= this.#commit.index) return;

    if (last.term > this.#commit.term) {
      const isStart = ({ term }: Entry, at: number) => term > Math.max(this.#commit.term, entries[at - 1]?.term ?? 0);
      const starts = entries.filter(isStart).map(({ index, term }) => ({ index, term }));
      this.#termStarts = [...starts.reverse(), ...this.#termStarts].slice(0, termStartsMax);
    }
    this.#samples.follow(entries, this.#commit);
    this.#commit = { index: last.index, term: last.term };
  }

  #end(): Position {
    const { raftLog } = this.#parts;
    return positionAt(raftLog, raftLog.lastIndex());
  }

  #logRefusal(id: bigint, { commit }: PeerLog): void {
    if (commit.index <= this.#loggedIndex) return;

    this.#loggedIndex = commit.index;
    this.#parts.member.ports.log.info("not electing a candidate that lacks entries which a peer has committed", {
      "remote-peer-id": formatId(id),
      "remote-commit-index": commit.index,
    });
  }
}
