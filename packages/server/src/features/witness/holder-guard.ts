/**
 * Protects the writes that only the holder of the witness has (ADR 0033). Raft trusts a voter to have kept its log, so
 * a holder that returns empty or reverted would elect an outdated member.
 *
 * Invariants: a holder that finds its own data outdated takes no part in elections. A candidate does not count the vote
 * of a holder whose log ends before the witness's epoch.
 */
import { decodeWitnessRecord, isFenced, type Message, MessageType, type WitnessRecord } from "@etcd-ts/raft";
import { AssertionError } from "../../lib/assert.ts";
import { waitMs, within } from "../../lib/wait.ts";
import type { Member, WitnessLink } from "../../member/index.ts";
import { formatId } from "../../state/membership/index.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { isElectionMessage, isMajorityConnected } from "./witness-peers.ts";
import type { RecordStep } from "./witness-record.ts";

const retryMs = 2_000;
/**
 * The timeout for reading the witness. It is short, because a majority must be able to elect a leader without the
 * witness.
 */
const readMsMax = 5_000;
/** How long a read of the record remains valid as evidence for accepting a voter with a short log. */
const clearanceMs = 5_000;
/**
 * Number of election timeouts after a start during which this member prefers an ordinary election to the witness. Any
 * running voter campaigns within that time.
 */
const deferenceTimeouts = 3;

/**
 * The state of this member's data according to the witness. `unread`: the first read is in progress. `unknown`: the
 * witness has not responded. `outdated`: this member holds the witness, but runs on an older copy of its data.
 */
type Standing = "unread" | "unknown" | "current" | "outdated";

/**
 * Filters the election messages that reach a member of a cluster with a witness, so that a holder with lost or outdated
 * data cannot cause data loss.
 */
export class HolderGuard {
  readonly #member: Member;
  readonly #link: WitnessLink;
  readonly #monitor: () => WitnessMonitor | undefined;
  #standing: Standing = "unread";
  /** The voters whose log is suspiciously short. Their votes are dropped until the witness record has been read. */
  readonly #suspects = new Set<bigint>();
  #cleared = { ids: new Set<bigint>(), untilMs: 0 };
  #problem = "";
  /**
   * The time until which this member waits for an ordinary election instead of using the witness. It applies only while
   * the member has had no leader since it started and a majority is connected.
   */
  #defersUntilMs: number;
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member, { link, monitor }: { link: WitnessLink; monitor: () => WitnessMonitor | undefined }) {
    this.#member = member;
    this.#link = link;
    this.#monitor = monitor;
    this.#defersUntilMs = member.ports.clock.nowMs() + deferenceTimeouts * member.options.electionMs;
  }

  /** Why this member keeps the cluster from electing a leader; empty if it does not. */
  get problem(): string {
    return this.#member.leaderId === 0n ? this.#problem : "";
  }

  /**
   * Wraps `step` so that it throws if this member is an outdated holder. After a start, first waits for an ordinary
   * election.
   */
  async screen(step: RecordStep): Promise<RecordStep> {
    const member = this.#member;
    const { clock } = member.ports;

    // Prefer an ordinary election. Unlike the witness, a voter compares logs, so it notices if this member's disk was
    // reverted since the last check.
    while (clock.nowMs() < this.#defersUntilMs && member.leaderId === 0n && isMajorityConnected(member))
      await waitMs(clock, member.options.heartbeatMs);

    return (payload) => {
      if (this.#standing === "outdated") throw new Error("this data directory is older than its member's hold");
      if (this.#isCatchingUp()) throw new Error("this data directory was reverted, and has not caught up yet");
      return step(payload);
    };
  }

  /**
   * Returns whether a peer's message may be passed to the Raft core. Dropping one is safe, because a candidate repeats
   * an election whose messages were lost.
   */
  admits(message: Message): boolean {
    if (!isElectionMessage(message)) return true;
    if (this.#standing === "unread" || this.#standing === "outdated") return false;

    // In a vote response, `index` is the voter's last log index plus one.
    const { type, from, index, reject } = message;
    const isVote = type === MessageType.voteResp || type === MessageType.preVoteResp;
    if (!isVote || reject || index > this.#link.epoch) return true;
    if (this.#cleared.ids.has(from) && this.#member.ports.clock.nowMs() < this.#cleared.untilMs) return true;

    if (this.#member.membership.member(from) !== undefined) this.#suspects.add(from);
    return false;
  }

  /** Reads the witness record if this member or another voter may have outdated data. */
  tick(): void {
    const { leaderId, ports } = this.#member;
    const monitor = this.#monitor();
    if (leaderId !== 0n) {
      this.#problem = "";
      this.#defersUntilMs = Number.NEGATIVE_INFINITY;
      if (this.#standing === "unread" || monitor === undefined) this.#standing = "unknown";
    }
    if (monitor === undefined) return;

    const isHolding = this.#link.role === "holding";
    const isUnsettled = this.#standing === "outdated" || (this.#standing !== "current" && leaderId === 0n);
    // A holder also rereads the witness if the monitor reports a problem. That is the only way for a virtual machine
    // that was reverted together with its memory to detect that it is outdated.
    const hasDoubt = isUnsettled || this.#suspects.size > 0 || (isHolding && monitor.problem !== "");
    if (!hasDoubt || ports.clock.nowMs() < this.#dueMs) return;

    this.#dueMs = Number.POSITIVE_INFINITY;
    void this.#read(monitor);
  }

  /** Returns whether this member may lack entries that it acknowledged before its data was reverted. */
  #isCatchingUp(): boolean {
    const { options, store } = this.#member;
    const end = options.terms?.resumption?.end;
    return end !== undefined && (store.appliedTerm - end.term || store.appliedIndex - end.index) < 0;
  }

  async #read(monitor: WitnessMonitor): Promise<void> {
    const member = this.#member;
    const { clock } = member.ports;
    const suspects = [...this.#suspects];
    this.#suspects.clear();

    const found = await within(clock, readMsMax, monitor.inspect()).catch((error: Error) => {
      if (error instanceof AssertionError) member.fail(error);
      return undefined;
    });
    const record = found && decodeWitnessRecord(found.payload);
    this.#dueMs = clock.nowMs() + retryMs;
    if (member.lifetime.isOver) return;

    if (record !== undefined) this.#judgeSelf(record, { isCopy: found?.isCopy === true });
    else if (this.#standing === "unread") this.#standing = "unknown";

    // With two voters, both had the witness epoch's first entry, so a shorter log proves data loss. With more voters,
    // one may merely lag, so fall back to the last known record if the witness could not be read.
    const known = record ?? (member.membership.voters.length > 2 ? (monitor.record ?? "free") : undefined);
    const isCleared = (id: bigint) =>
      known === "free" || (known !== undefined && !isFenced(known) && !this.#isHeldBy(known, id));
    this.#cleared = { ids: new Set(suspects.filter(isCleared)), untilMs: clock.nowMs() + clearanceMs };

    const emptied = suspects.find((id) => !isCleared(id));
    if (emptied !== undefined)
      this.#report(`member ${this.#nameOf(emptied)} may have committed alone, and has returned without its data`);
  }

  #judgeSelf(record: WitnessRecord, { isCopy }: { readonly isCopy: boolean }): void {
    const { memberId, term, leaderId, isLeader, events, options } = this.#member;
    const wasOutdated = this.#standing === "outdated";

    // A member persists its term before it writes the record, so a higher term in the record means that this data
    // directory is outdated. A resumption has given up the writes of any earlier hold that no voter had.
    const isGivenUp = record.term < (options.terms?.resumption?.term ?? 0);
    const isOutdated = this.#isHeldBy(record, memberId) && (isCopy || record.term > term) && !isGivenUp;
    this.#standing = isOutdated ? "outdated" : "current";

    // Report only after two consecutive reads find this member outdated, because one read may be cached. Do not report
    // while another member is the leader, because that leader has all committed entries.
    if (!isOutdated || !wasOutdated || (leaderId !== 0n && !isLeader)) return;
    this.#report(
      `member ${this.#nameOf(memberId)} has committed alone, and this data directory is an older copy of its data`,
    );
    const loses = "any write that only this member has";
    events.superseded.emit({ code: "reverted-holder", reason: this.#problem, loses, mayKeepData: true });
  }

  /**
   * Returns whether member `id` holds the witness. A record from a later epoch counts even if it is released, because
   * that epoch's voters may differ.
   */
  #isHeldBy(record: WitnessRecord, id: bigint): boolean {
    const { epoch } = this.#link;
    if (record.writer !== id || epoch === 0) return false;
    return record.epoch > epoch || (record.epoch === epoch && record.isHeld);
  }

  #report(cause: string): void {
    const problem = `${cause}: start it on its current data, or give up those writes with etcdutl recover --keep this`;
    if (problem !== this.#problem) this.#member.ports.log.error("cannot elect a leader", { reason: problem });
    this.#problem = problem;
  }

  #nameOf(id: bigint): string {
    return this.#member.membership.member(id)?.name || formatId(id);
  }
}
