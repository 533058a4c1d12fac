/**
 * Keeps the store of one witness setting open, checks it, and remembers the last result. A check simulates a failover.
 * It makes the same round trips, which must finish in a fraction of the time that a failover allows, and the other
 * voters must be able to read what it wrote.
 */

import { decodeWitnessRecord, isFenced, type WitnessRecord } from "@etcd-ts/raft";
import { AssertionError, assert } from "../../lib/assert.ts";
import { catchUp, type Member, memberPaths, type WitnessLink } from "../../member/index.ts";
import type { WitnessStore } from "../../ports/index.ts";
import { formatId, type WitnessSetting } from "../../state/membership/index.ts";
import { checkedStep } from "./checked-step.ts";
import { tokenPathIn } from "./clone-guard.ts";
import { FenceMemory } from "./fence-files.ts";
import { StoreComparison } from "./store-comparison.ts";
import { WitnessClient } from "./witness-client.ts";
import { survivorName } from "./witness-fence.ts";
import { connectedVoters, isMajorityConnected } from "./witness-peers.ts";
import { WitnessError, type WitnessPlace } from "./witness-place.ts";
import type { RecordStep } from "./witness-record.ts";
import { checkIntervalMs } from "./witness-timing.ts";

const retryIntervalMs = 2_000;

/**
 * The lower bound of the timeout for an update of the witness record. It applies however short the election timeout is.
 */
export const updateTimeoutMs = 10_000;
/**
 * Maximum time that a check's trial update (two reads and a write) may take. The rest of `updateTimeoutMs` is headroom
 * for a conflict, a retry or a slower store.
 */
const rehearsalMsMax = updateTimeoutMs / 4;
const slowProblem =
  "the store is too slow for a dependable failover: " +
  `two reads and a write took more than ${rehearsalMsMax / 1000} s`;

/** An open witness store, and the objects through which the monitor uses it. */
interface Connection {
  readonly store: WitnessStore;
  readonly client: WitnessClient;
  readonly comparison: StoreComparison;
}

/**
 * Opens the store at a URL without contacting it. Rejects if the URL is invalid, with an error that does not quote it.
 */
export type OpenWitnessStore = (url: string) => Promise<WitnessStore>;

/** Returns the `WitnessPlace` through which a member accesses a witness. */
export function placeOf(
  { ports, clusterId, memberId }: Member,
  { store, witnessId }: Pick<WitnessPlace, "store" | "witnessId">,
): WitnessPlace {
  return { store, witnessId, clusterId, memberId, random: ports.random };
}

/** Holds one member's connection to one witness, and checks the witness periodically. */
export class WitnessMonitor {
  readonly setting: WitnessSetting;
  /** The reason why the member cannot use the witness; empty if the last check succeeded. */
  problem = "it has not been checked yet";
  /** The record as this member last saw it. */
  record: WitnessRecord | undefined;
  /** Whether an update has failed, and neither an update nor a check has succeeded since. */
  hasUpdateFailed = false;
  readonly #member: Member;
  readonly #link: WitnessLink;
  readonly #open: OpenWitnessStore;
  #opening: Promise<Connection> | undefined;
  #comparison: StoreComparison | undefined;
  #fences: FenceMemory | undefined;
  /** Whether the member could read and write the store in its last check. */
  #isAccessible = false;
  #hasPassed = false;
  /** Whether the last check has found a token that this data directory does not know. */
  #isOutdated = false;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | undefined;
  #dueMs = Number.NEGATIVE_INFINITY;
  #lastHold = "";
  #isHoldUnchecked = false;
  #isClosed = false;

  constructor(
    member: Member,
    { setting, link, open }: { setting: WitnessSetting; link: WitnessLink; open: OpenWitnessStore },
  ) {
    this.#member = member;
    this.setting = setting;
    this.#link = link;
    this.#open = open;
  }

  /** Whether a connected voter has yet to respond to the request to read this member's last write. */
  get isUnconfirmed(): boolean {
    return this.#comparison?.isComplete !== true;
  }

  /** Whether a whole check has passed since the member's start, and no voter is known to use another store. */
  get isProven(): boolean {
    return this.#hasPassed && this.#comparison?.problem === undefined;
  }

  /** The last fence that this member has read in this witness: see `FenceMemory.fence`. */
  get fence(): FenceMemory["fence"] {
    return this.#fences?.fence;
  }

  /** Starts a check if one is due. */
  tick(): void {
    const nowMs = this.#member.ports.clock.nowMs();
    const isRetryDue = nowMs >= this.#checkedMs + retryIntervalMs && this.isUnconfirmed;
    if (nowMs >= this.#dueMs || isRetryDue || this.#isHoldUnchecked) void this.check();
  }

  /** Checks the witness, or joins the check in progress. Never rejects. */
  check(): Promise<void> {
    this.#checking ??= this.#findProblem()
      .catch((error: Error) => {
        if (error instanceof AssertionError) this.#member.fail(error);
        this.#isAccessible = false;
        this.#isOutdated = error instanceof WitnessError && error.failure === "cloned";
        return error.message;
      })
      .then((problem) => this.#checked(problem));
    return this.#checking;
  }

  /** Reads the record and the member's token: see `WitnessClient.inspect`. */
  async inspect(): ReturnType<WitnessClient["inspect"]> {
    return (await this.#connect()).client.inspect();
  }

  /** Applies a step of the protocol to the record: see `WitnessClient.update`. */
  async update(step: RecordStep): Promise<Uint8Array> {
    try {
      const { client, comparison } = await this.#connect();
      if (!client.isProbed) await this.check();
      const refusal = client.isProbed ? comparison.problem : this.problem;
      if (refusal !== undefined) throw new Error(refusal);

      const payload = await client.update(checkedStep(step, this.#member.memberId));
      this.hasUpdateFailed = false;
      this.record = decodeWitnessRecord(payload);
      this.#checkAfterHold();
      await this.#fences?.note(payload);
      return payload;
    } catch (error) {
      if (error instanceof AssertionError) this.#member.fail(error);
      this.hasUpdateFailed = true;
      this.#dueMs = Math.min(this.#dueMs, this.#member.ports.clock.nowMs() + retryIntervalMs);
      throw error;
    }
  }

  /**
   * Returns the checksum of another member's token, for that member's `StoreComparison`. Resolves with undefined if
   * this member cannot use the witness store.
   */
  async readToken(memberId: bigint): Promise<Uint8Array | undefined> {
    if (!this.#isAccessible) return undefined;
    return await this.#comparison?.readToken(memberId).catch(() => undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#opening?.then(
      ({ store }) => store.close(),
      () => {},
    );
  }

  /**
   * Schedules a check for the next tick if this member has just written the record as the holder of the witness. The
   * check replaces the member's token, so that every earlier copy of the data directory is detected as outdated.
   */
  #checkAfterHold(): void {
    const { record } = this;
    if (record?.isHeld !== true || record.writer !== this.#member.memberId) return;

    const hold = `${record.epoch} ${record.term} ${record.sequence}`;
    this.#isHoldUnchecked ||= hold !== this.#lastHold;
    this.#lastHold = hold;
  }

  async #findProblem(): Promise<string> {
    this.#isHoldUnchecked = false;
    const { clock } = this.#member.ports;
    const { client, comparison } = await this.#connect();
    if (this.#isOutdated) await this.#reclaimToken(client);
    this.#isOutdated = false;
    const before = { role: this.#link.role, term: this.#member.term };

    const startedMs = clock.nowMs();
    let rehearsalMs: number | undefined;
    const payload = await client.check(() => {
      rehearsalMs = clock.nowMs() - startedMs;
    });
    assert(rehearsalMs !== undefined, "only the monitor's check replaces the witness token");
    this.#isAccessible = true;
    this.record = decodeWitnessRecord(payload);
    const recordProblem = this.#recordProblem(before);

    await comparison.compare();
    return comparison.problem ?? (recordProblem || (rehearsalMs > rehearsalMsMax ? slowProblem : ""));
  }

  /** Lets a member that was restored use the witness again, once a majority has confirmed that it has caught up. */
  async #reclaimToken(client: WitnessClient): Promise<void> {
    const member = this.#member;
    const { clock, log } = member.ports;
    if (member.leaderId === 0n || !isMajorityConnected(member) || (await catchUp(member)) !== undefined) return;

    if (await client.reclaimToken(clock)) log.info("replacing the witness token of an earlier run of this member");
  }

  /**
   * Returns the problem with the record that was just read, or "" if none. `role` and `term` are the member's from
   * before the read.
   */
  #recordProblem({ role, term }: { role: WitnessLink["role"]; term: number }): string {
    const member = this.#member;
    const { record } = this;
    if (record === undefined) return "its record is corrupt, or a later release wrote it";
    if (isFenced(record)) return `a quorum recovery on ${survivorName(member, record)} has fenced it`;
    const hasWritten = (role === "holding" || role === "released") && role === this.#link.role && term === member.term;
    if (!hasWritten) return "";
    const isOwn = record.writer === member.memberId && record.term === term && record.isHeld === (role === "holding");
    return isOwn
      ? ""
      : `its record is not the one that this leader wrote in term ${term}: ` +
          `member ${formatId(record.writer)} wrote it in term ${record.term}`;
  }

  #checked(problem: string): void {
    const { clock, log } = this.#member.ports;
    const { url } = this.setting;
    this.#checking = undefined;
    this.#dueMs = clock.nowMs() + (problem === "" ? checkIntervalMs : retryIntervalMs);
    this.#checkedMs = clock.nowMs();
    if (problem === "") {
      this.hasUpdateFailed = false;
      this.#hasPassed ||= !this.isUnconfirmed && connectedVoters(this.#member).length > 0;
    }

    if (this.#isClosed || problem === this.problem) return;
    this.problem = problem;
    if (problem === "") log.info("the witness is usable", { url });
    else log.warn("cannot use the witness; will retry", { url, error: problem });
  }

  async #connect(): Promise<Connection> {
    if (this.#isClosed) throw new Error("the witness is no longer in use");

    this.#opening ??= this.#openConnection().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return await this.#opening;
  }

  async #openConnection(): Promise<Connection> {
    const member = this.#member;
    const { disk } = member.ports;
    const memberDir = memberPaths(member.options).member;

    // Load the fence first, because it applies even if the store cannot be opened.
    this.#fences ??= await FenceMemory.load({ disk, memberDir }, this.setting.id);

    const store = await this.#open(this.setting.url);
    const place = placeOf(member, { store, witnessId: this.setting.id });
    try {
      this.#comparison = await StoreComparison.open(member, place);
    } catch (error) {
      store.close();
      throw error;
    }

    const client = new WitnessClient(place, { disk, path: tokenPathIn(memberDir) });
    client.onRead = async (payload) => {
      this.record = decodeWitnessRecord(payload);
      await this.#fences?.note(payload);
    };
    return { store, client, comparison: this.#comparison };
  }
}
