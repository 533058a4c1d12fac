/**
 * Keeps the two sides of a quorum recovery from both serving, even if they cannot reach each other (ADR 0033). Every
 * member reads the witness that a recovery has fenced or may fence, until an operator runs `etcdctl witness forget`.
 *
 * Invariants: a member that reads an old witness either finds its cluster's claim, or stops, or writes that claim. It
 * writes only after a quorum has confirmed its state.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { catchUp, type Member, recordAction } from "../../member/index.ts";
import type { FenceOwner, OldWitness, Retirement } from "../../state/membership/index.ts";
import {
  type Claim,
  type ClaimState,
  changeUnlessDegraded,
  checkClaim,
  checkIntervalMs,
  claimStateOf,
  folderOf,
  OriginalWatch,
  showSignOfLife,
  type WitnessPlace,
  writeClaim,
} from "../witness/index.ts";
import { addressOf, type WitnessPorts, withPlace } from "./consult-witness.ts";
import { firstInForce, supersessionsBy } from "./supersession.ts";

/** The delay before a check that continues the work of the previous one. */
const followUpMs = 1_000;
/** How long a read may take before the witness counts as unreadable. It is below the timeout of a check by `doctor`. */
export const slowReadMs = 3_000;

const lossOfForgetting = "the writes of one side, if a quorum recovery on an older disk image starts a second cluster";

/** One member's watch of one old witness. */
export class OldWitnessWatch {
  readonly #member: Member;
  readonly #ports: WitnessPorts;
  readonly #witness: OldWitness;
  readonly #state: ClaimState;
  #dueMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | undefined;
  /**
   * Whether the cluster had the claim at the last read. Before the first read, this is what the cluster has recorded.
   */
  #hasClaim: boolean;
  #hasChecked = false;
  /** Whether the last check would have written the claim, if the member had had a leader. */
  #needsLeader = false;
  /** Why the last check has failed; empty if it has not. */
  #error = "";
  /** When the read in progress began; undefined if there is none. */
  #readingSinceMs: number | undefined;
  /** Why this watch has stopped the member; empty if it has not. */
  #stopCause = "";
  /** The observation of the survivor's original, while the recovery may be a drill. */
  #original = new OriginalWatch();

  constructor(member: Member, ports: WitnessPorts, witness: OldWitness) {
    this.#member = member;
    this.#ports = ports;
    this.#witness = witness;
    this.#state = claimStateOf(witness);
    this.#hasClaim = !this.#isPending;
  }

  /**
   * The problem that the last check has left, if any. A missing quorum is not among them, because `doctor` reports that
   * itself.
   */
  get problem(): doctorpb.Problem | undefined {
    if (this.#stopCause !== "") return { message: this.#stopCause, command: "", loses: "", isCritical: true };

    const { id, url } = this.#witness;
    const { failure } = this;
    if (this.#needsLeader || (this.#hasClaim && (failure === "" || this.#isKnownUnreadable))) return undefined;

    const forget = `etcdctl witness forget ${folderOf(id)}`;
    const advice =
      `${this.#risk}${failure && ` (${failure})`}. Make ${url} reachable and writable. ` +
      "If it is lost for good, make sure that no member on another timeline can start, and";
    if (this.#mayBeForgotten)
      return { message: `${advice} forget it`, command: forget, loses: lossOfForgetting, isCritical: false };

    const removal = this.#member.membership.witness?.id === id ? "etcdctl witness remove, and then " : "";
    return { message: `${advice} run ${removal}${forget}`, command: "", loses: "", isCritical: false };
  }

  /** Why the witness cannot be used now; empty if it can. */
  get failure(): string {
    const nowMs = this.#ports.clock.nowMs();
    const isSlow = nowMs >= (this.#readingSinceMs ?? nowMs) + slowReadMs;
    return this.#error || (isSlow ? `no response within ${slowReadMs / 1000} s` : "");
  }

  /**
   * Whether another cluster would find out in this witness that it was given up. `confirmed`: the last check has found
   * this cluster's claim. `reading`: the next check is in progress.
   */
  get confirmation(): "confirmed" | "reading" | "unconfirmed" {
    if (!this.#hasClaim || !this.#hasChecked || this.#error !== "") return "unconfirmed";
    return this.#readingSinceMs === undefined ? "confirmed" : "reading";
  }

  /** Starts a check if one is due. */
  tick(): void {
    const hasGotLeader = this.#needsLeader && this.#member.leaderId !== 0n;
    if (hasGotLeader || this.#ports.clock.nowMs() >= this.#dueMs) void this.check();
  }

  /** Checks the witness, or joins the check in progress. Never rejects. */
  check(): Promise<void> {
    this.#checking ??= this.#run()
      .catch((error: Error) => this.#member.fail(error))
      .finally(() => {
        this.#checking = undefined;
      });
    return this.#checking;
  }

  /** Whether the cluster has yet to record that its claim is written. */
  get #isPending(): boolean {
    return this.#state.name === "fencing" || this.#state.name === "overruling";
  }

  /**
   * The circumstances of the witness's change. Undefined if it is still current, is known to have a fence, or may be
   * the cause of a pause.
   */
  get #retirement(): Retirement | undefined {
    const { membership, writePause } = this.#member;
    const isReplaced = membership.witness?.id !== this.#witness.id;
    return isReplaced && writePause === undefined ? this.#witness.retirement : undefined;
  }

  /**
   * Whether the witness has been unreadable ever since an operator changed it with all voters present. That command has
   * reported it.
   */
  get #isKnownUnreadable(): boolean {
    const retirement = this.#retirement;
    return retirement?.wasUnreadable === true && retirement.absentIds.length === 0 && !this.#hasChecked;
  }

  /**
   * Whether only a recovery on an older disk image could still fence the witness: every voter that may have missed its
   * change is back.
   */
  get #mayBeForgotten(): boolean {
    const { memberId, membership, cluster } = this.#member;
    const isBack = (id: bigint) =>
      id === memberId || (membership.member(id) !== undefined && cluster.connectionOf(id).isConnected);
    return this.#hasClaim && this.#retirement?.absentIds.every(isBack) === true;
  }

  /** The consequence of a failed check, for the operator. */
  get #risk(): string {
    if (this.#hasClaim) return "cannot read the old witness, so it would not notice that another timeline was chosen";
    if ("owner" in this.#state) return "cannot fence the old witness, so old members may be serving too";
    return "cannot overrule the fence in the old witness, so the recovered cluster may be serving too";
  }

  /** Whether the member has stopped, or the cluster has changed or forgotten this witness. */
  get #isOver(): boolean {
    const { lifetime, membership } = this.#member;
    return lifetime.isOver || !membership.oldWitnesses.includes(this.#witness);
  }

  /** Runs one check, and schedules the next. */
  async #run(): Promise<void> {
    const { clock } = this.#ports;

    this.#readingSinceMs = clock.nowMs();
    this.#needsLeader = false;
    const address = addressOf(this.#witness, this.#member);
    const outcome = await withPlace(this.#ports, address, (place) => this.#enforce(place));
    this.#readingSinceMs = undefined;

    if (outcome instanceof Error) return this.#noteFailure(outcome);

    this.#error = "";
    this.#hasChecked = true;
    this.#dueMs = clock.nowMs() + outcome;
  }

  /** Logs the first failure of a series, and schedules the next check. */
  #noteFailure({ message }: Error): void {
    const { clock, log } = this.#ports;
    const { id, url } = this.#witness;
    if (this.#error === "" && !this.#isOver)
      log.warn(`${this.#risk}; will retry`, { url, folder: folderOf(id), error: message });

    this.#error = message;
    // The original cannot renew its token during an outage of the store.
    this.#original = new OriginalWatch();
    this.#dueMs = clock.nowMs() + checkIntervalMs;
  }

  /** Reads the witness and acts on it. Resolves with the delay before the next check. */
  async #enforce(place: WitnessPlace): Promise<number> {
    const member = this.#member;
    const witness = this.#witness;

    const claim = await checkClaim(place, witness);
    this.#readingSinceMs = undefined;
    this.#hasClaim = claim.kind === "held" || claim.kind === "unfenced";

    if (this.#hasClaim) {
      const isRecorded = !this.#isPending && witness.retirement === undefined;
      if (claim.kind === "held" && !isRecorded) await this.#record("claimed");

      // While it is still the current witness, the token belongs to that one's checks.
      const isReplaced = member.membership.witness?.id !== witness.id;
      if (claim.kind === "unfenced" && isReplaced && !this.#isOver) await showSignOfLife(place);
      return checkIntervalMs;
    }

    const evidence = supersessionsBy(witness, claim);
    const superseded = await firstInForce(evidence, this.#ports.disk, member.options);
    if (this.#isOver) return checkIntervalMs;
    if (superseded === undefined) return await this.#claim(place, claim);

    this.#stopCause = superseded.reason;
    member.events.superseded.emit(superseded);
    return checkIntervalMs;
  }

  /** Writes the cluster's claim, unless its recovery may be a drill. Resolves with the delay before the next check. */
  async #claim(place: WitnessPlace, found: Claim): Promise<number> {
    const member = this.#member;
    const witness = this.#witness;
    const state = this.#state;

    // A member without a quorum must not stop another cluster. Its own may be given up, or have changed this witness.
    this.#needsLeader = member.leaderId === 0n;
    if (this.#needsLeader) return checkIntervalMs;
    if (state.name === "fencing" && state.mayBeDrill && !(await this.#isOriginalStopped(place, state.owner)))
      return followUpMs;
    if ((await catchUp(member)) !== undefined || this.#isOver) return followUpMs;

    this.#hasClaim = await writeClaim(place, witness, found);
    const action = "owner" in state ? "fence-witness" : "overrule-fence";
    if (this.#hasClaim && !member.lifetime.isOver)
      recordAction(member, {
        action,
        reason: `${folderOf(witness.id)} would let a cluster on another timeline serve`,
      });
    return followUpMs;
  }

  /** Returns whether the survivor's original is known to be stopped. If it is running, ends the drill's watch. */
  async #isOriginalStopped(place: WitnessPlace, owner: FenceOwner): Promise<boolean> {
    const { clock, log } = this.#ports;
    const { url } = this.#witness;

    const { state } = await this.#original.poll({ ...place, memberId: owner.survivorId }, clock);
    if (state !== "running") return state === "stopped";

    if (await this.#record("forget"))
      log.warn("did not fence the witness: the original member is running, so this recovery is a drill", { url });
    return false;
  }

  /** On the leader, changes the cluster's record of this witness. Resolves with whether it has. */
  async #record(type: "claimed" | "forget"): Promise<boolean> {
    const member = this.#member;
    if (!member.isLeader || (await catchUp(member)) !== undefined || this.#isOver) return false;
    return await changeUnlessDegraded(member, { type, id: this.#witness.id });
  }
}
