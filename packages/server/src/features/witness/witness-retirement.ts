/**
 * Turns the current witness into an old one, which all members keep watching (ADR 0033). That happens when they go on
 * in spite of its fence, and when an operator changes it: a member that has missed the change, or an older disk image,
 * would still fence it.
 *
 * Invariant: a member that serves a change puts the old witness into the log before that change.
 */
import type { witnesspb } from "@etcd-ts/proto";
import { isFenced } from "@etcd-ts/raft";
import { within } from "../../lib/wait.ts";
import { catchUp, type Member, recordAction } from "../../member/index.ts";
import type { OldWitness, Retirement, WitnessSetting } from "../../state/membership/index.ts";
import { fenceText } from "./fence-files.ts";
import { decodeRecord } from "./witness-fence.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { absentVoters } from "./witness-peers.ts";
import { folderOf, WitnessError } from "./witness-place.ts";

const replaceRetryMs = 10_000;
/**
 * The time in which the witness and the voters must respond before a change. It is well below the default timeout of
 * `etcdctl`.
 */
const inquiryMsMax = 2_000;

/** The ways to read and to replace the member's witness. */
export interface RetirementParts {
  /** Returns the monitor of the current witness, if there is one. */
  monitor(): WitnessMonitor | undefined;
  /** Sets the witness `next`, unless the witness `fencedId` has been changed meanwhile. */
  replace(fencedId: bigint, next: WitnessSetting): Promise<void>;
}

/** Retires the witness of one member's cluster. */
export class WitnessRetirement {
  readonly #member: Member;
  readonly #parts: RetirementParts;
  #overrulesAtMs = Number.NEGATIVE_INFINITY;
  /**
   * The ID of the witness that replaces the fenced one. Every attempt uses it, so failures leave at most one folder
   * behind.
   */
  #nextId: bigint | undefined;

  constructor(member: Member, parts: RetirementParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Starts to retire the witness if its fence is void, and the member has a leader. */
  tick(): void {
    const { leaderId, ports } = this.#member;
    const monitor = this.#parts.monitor();
    if (monitor?.fence?.isVoid !== true || leaderId === 0n) return;

    if (ports.clock.nowMs() >= this.#overrulesAtMs) void this.#overrule(monitor);
  }

  /**
   * Records the current witness as an old one, before an operator replaces or removes it. Resolves with that witness,
   * if there is one, and rejects if it cannot be recorded. It asks the witness and the voters now, because the last
   * known state may be seconds old.
   */
  async beforeChange(): Promise<witnesspb.OldWitness | undefined> {
    const member = this.#member;
    const monitor = this.#parts.monitor();
    if (monitor === undefined) return undefined;

    const [{ hasFence, problem }, absentIds] = await Promise.all([
      this.#read(monitor),
      absentVoters(member, inquiryMsMax),
    ]);

    const isKnownFenced = hasFence || monitor.fence !== undefined;
    const retirement = { index: member.appliedIndex, absentIds, wasUnreadable: problem !== "" };
    await this.#recordAsOld(monitor, isKnownFenced ? undefined : retirement);

    return { url: monitor.setting.url, folder: folderOf(monitor.setting.id), problem };
  }

  /** Reads whether the witness has a fence. `problem` is empty unless the read fails or times out. */
  async #read(monitor: WitnessMonitor): Promise<{ hasFence: boolean; problem: string }> {
    try {
      const found = await within(this.#member.ports.clock, inquiryMsMax, monitor.inspect());
      if (found === undefined) return { hasFence: false, problem: `no response within ${inquiryMsMax / 1000} s` };
      return { hasFence: isFenced(decodeRecord(found.payload)), problem: "" };
    } catch (error) {
      return { hasFence: false, problem: (error as Error).message };
    }
  }

  /**
   * Records the fenced witness as an old one. Followers do that too, because the leader may be unable to read the
   * fence. A leader then sets a new witness in the same store: the fenced one grants no vote, and would stop every
   * member that joins.
   */
  async #overrule(monitor: WitnessMonitor): Promise<void> {
    const member = this.#member;
    const { setting } = monitor;
    const { isLeader } = member;
    this.#overrulesAtMs = Number.POSITIVE_INFINITY;
    if (this.#nextId === undefined || this.#nextId === setting.id) this.#nextId = member.ports.random.uint64() | 1n;

    let error: Error | undefined;
    try {
      await this.#recordAsOld(monitor);
      if (isLeader) await this.#parts.replace(setting.id, { id: this.#nextId, url: setting.url });
    } catch (failure) {
      error = failure as Error;
    }

    // Never retry an unsafe store, because a store with a race condition would eventually pass the probe.
    if (!(error instanceof WitnessError && error.failure === "unsafe"))
      this.#overrulesAtMs = member.ports.clock.nowMs() + (isLeader ? replaceRetryMs : member.options.electionMs);
    if (isLeader && !member.lifetime.isOver)
      recordAction(member, { action: "replace-witness", reason: "its fence was overruled or canceled", error });
  }

  /**
   * Makes all members watch the current witness as an old one, and announce there that a void fence is overruled. This
   * needs no store.
   */
  async #recordAsOld({ setting: { id, url }, fence }: WitnessMonitor, retirement?: Retirement): Promise<void> {
    const member = this.#member;
    const { membership, cluster } = member;

    // A record with a `retirement` is left from a change that failed, so it describes other circumstances.
    const isRecorded = (old: OldWitness) => old.id === id && old.owner === undefined && old.retirement === undefined;
    const isSettled = () => membership.witness?.id !== id || membership.oldWitnesses.some(isRecorded);

    const behind = isSettled() ? undefined : await catchUp(member);
    if (behind !== undefined) throw behind;
    if (isSettled()) return;

    // The fence of the member's own canceled recovery needs no takeover, because no cluster came of it.
    const text = fence?.isVoid === true ? fenceText(fence.payload) : undefined;
    const claim = text !== undefined && {
      pending: { mayBeDrill: false, acceptsLoss: false, voidFences: [text] },
      takeover: fence?.isOverruled === true ? { fence: text, isDone: false } : undefined,
    };

    const failure = await cluster.witness?.changeOld({
      type: "add",
      witnesses: [{ id, url, owner: undefined, pending: undefined, retirement, ...claim }],
    });
    if (failure !== undefined) throw failure;
  }
}
