/**
 * Turns the current witness into an old one, which all members keep watching (ADR 0033). That happens when they go on in spite of its
 * fence, and when an operator changes it: a member that has missed the change, or an older disk image, would still fence it.
 *
 * Invariant: the log has the old witness before it has the change that ends its use.
 */
import type { witnesspb } from "@etcd-ts/proto";
import { isFenced } from "@etcd-ts/raft";
import { waitMs, within } from "../../lib/wait.ts";
import { catchUp, type Member, type ReportSection, recordAction, type WitnessLink } from "../../member/index.ts";
import { formatId, type OldWitness, type Retirement, type WitnessSetting } from "../../state/membership/index.ts";
import { fenceText } from "./fence-files.ts";
import { decodeRecord } from "./witness-fence.ts";
import type { WitnessMonitor } from "./witness-monitor.ts";
import { witnessSections } from "./witness-peers.ts";
import { WitnessError } from "./witness-place.ts";

const replaceRetryMs = 10_000;
/** The time in which the witness and the voters must respond before a change. Twice that is below the default timeout of `etcdctl`. */
const inquiryMsMax = 2_000;
const pollMs = 50;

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
  /** The ID of the witness that replaces the fenced one. Every attempt uses it, so failures leave at most one folder behind. */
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

  /** Records the current witness as an old one, before an operator replaces it. Rejects if that fails. */
  async beforeReplacement(): Promise<void> {
    const monitor = this.#parts.monitor();
    if (monitor !== undefined) await this.#retire(monitor);
  }

  /**
   * Removes the witness. The cluster keeps watching it, unless it was read without a fence, and every voter has applied the removal.
   * Rejects if the removal fails.
   */
  async remove(link: WitnessLink): Promise<void> {
    const monitor = this.#parts.monitor();
    const isOrderly = monitor !== undefined && (await this.#retire(monitor));

    const failure = await link.remove();
    if (failure !== undefined) throw failure;

    // If this change fails, the witness is merely watched for longer.
    if (isOrderly && (await this.#isRemovedEverywhere(monitor.setting.id)))
      await link.changeOld({ type: "forget", id: monitor.setting.id });
  }

  /**
   * Records the witness as an old one, and resolves with whether it was read without a fence and every voter has responded. It asks both
   * now, because the last known state may be seconds old.
   */
  async #retire(monitor: WitnessMonitor): Promise<boolean> {
    const member = this.#member;
    const reading = monitor.inspect().then(({ payload }) => isFenced(decodeRecord(payload)));
    const [hasFence, reports] = await Promise.all([
      within(member.ports.clock, inquiryMsMax, reading).catch(() => undefined),
      this.#askVoters(witnessSections.last, inquiryMsMax),
    ]);

    const absentIds = reports.filter(({ isAbsent }) => isAbsent).map(({ id }) => id);
    const isKnownFenced = hasFence === true || monitor.fence !== undefined;
    await this.#recordAsOld(monitor, isKnownFenced ? undefined : { index: member.appliedIndex, absentIds });
    return hasFence === false && !isKnownFenced && absentIds.length === 0;
  }

  /** Resolves with whether every other voter confirms in time that it no longer uses a witness. */
  async #isRemovedEverywhere(witnessId: bigint): Promise<boolean> {
    const { clock } = this.#member.ports;

    // Release 1.1 serves only the section `checked`. Without a witness, that section costs nothing.
    for (const endMs = clock.nowMs() + inquiryMsMax; clock.nowMs() < endMs; await waitMs(clock, pollMs)) {
      const reports = await this.#askVoters(witnessSections.checked, endMs - clock.nowMs());
      if (reports.some(({ isAbsent }) => isAbsent)) return false;
      if (reports.every(({ inUse }) => inUse !== formatId(witnessId))) return true;
    }
    return false;
  }

  /** Asks every other voter for the ID of the witness that it uses. */
  #askVoters(
    section: ReportSection<witnesspb.WitnessReport>,
    timeoutMs: number,
  ): Promise<{ id: bigint; isAbsent: boolean; inUse: string | undefined }[]> {
    const member = this.#member;
    const others = member.membership.voters.filter(({ id }) => id !== member.memberId);

    const requests = others.map(async ({ id }) => {
      const result = await within(member.ports.clock, timeoutMs, member.reportOf(id, section));
      return { id, isAbsent: result === undefined || result.state === "failed", inUse: result?.value?.id };
    });
    return Promise.all(requests);
  }

  /**
   * Records the fenced witness as an old one. Followers do that too, because the leader may be unable to read the fence. A leader then
   * sets a new witness in the same store: the fenced one grants no vote, and would stop every member that joins.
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

  /** Makes all members watch the current witness as an old one, and announce there that a void fence is overruled. This needs no store. */
  async #recordAsOld({ setting: { id, url }, fence }: WitnessMonitor, retirement?: Retirement): Promise<void> {
    const member = this.#member;
    const { membership, cluster } = member;

    // A record with a `retirement` is left from a change that failed, so it describes other circumstances.
    const isRecorded = (old: OldWitness) => old.id === id && old.owner === undefined && old.retirement === undefined;
    const isSettled = () => membership.witness?.id !== id || membership.oldWitnesses.some(isRecorded);

    const behind = isSettled() ? undefined : await catchUp(member);
    if (behind !== undefined) throw behind;
    if (isSettled()) return;

    const voidFences = fence?.isVoid === true ? [fenceText(fence.payload)] : undefined;
    const pending = voidFences && { mayBeDrill: false, acceptsLoss: false, voidFences };
    const failure = await cluster.witness?.changeOld({
      type: "add",
      witnesses: [{ id, url, owner: undefined, pending, retirement }],
    });
    if (failure !== undefined) throw failure;
  }
}
