/**
 * Keeps the two sides of a quorum recovery from both serving, even if they cannot reach each other (ADR 0033). Every member reads the
 * witness that the recovery has fenced, until an operator runs `etcdctl witness forget`.
 *
 * Invariants: a member that reads an old witness either finds its cluster's claim, or stops, or writes that claim. It writes only
 * after a quorum has confirmed its state.
 */
import type { doctorpb } from "@etcd-ts/proto";
import { assert } from "../../lib/assert.ts";
import { catchUp, type Member, recordAction } from "../../member/index.ts";
import type { OldWitness } from "../../state/membership/index.ts";
import { checkClaim, folderOf, readToken, showSignOfLife, type WitnessPlace, writeClaim } from "../witness/index.ts";
import { signOfLifeMs, type WitnessPorts, withPlace } from "./consult-witness.ts";
import { firstInForce, supersessionsBy } from "./supersession.ts";

/** The interval between checks. It is below `signOfLifeMs`, which is how long a later recovery waits for this cluster to stop. */
const checkIntervalMs = 10_000;
/** The delay before a check that continues the work of the previous one. */
const followUpMs = 1_000;
/**
 * How long an old witness may be unreadable before `doctor` warns, in a cluster that has not fenced it. There it is usually one that an
 * operator has just replaced because it failed.
 */
const outageMsMax = 120_000;

/** One member's watch of one old witness. */
export class OldWitnessWatch {
  readonly #member: Member;
  readonly #ports: WitnessPorts;
  readonly #witness: OldWitness;
  #dueMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | undefined;
  /** Whether the cluster had the claim at the last read. Before the first read, this is what the cluster has recorded. */
  #hasClaim: boolean;
  /** Whether the last check would have written the claim, if the member had had a leader. */
  #needsLeader = false;
  /** Why the last check has failed; empty if it has not. */
  #error = "";
  /** When the current series of failed checks began. */
  #failingSinceMs = Number.POSITIVE_INFINITY;
  /** Why this watch has stopped the member; empty if it has not. */
  #stopCause = "";
  /** The first token of the survivor's original that was read, and the time from which an unchanged token shows that it is stopped. */
  #original: { readonly token: string; readonly stoppedAtMs: number } | undefined;

  constructor(member: Member, { ports, witness }: { ports: WitnessPorts; witness: OldWitness }) {
    this.#member = member;
    this.#ports = ports;
    this.#witness = witness;
    this.#hasClaim = witness.pending === undefined;
  }

  /** The problem that the last check has left, if any. A missing quorum is not among them, because `doctor` reports that itself. */
  get problem(): doctorpb.Problem | undefined {
    if (this.#stopCause !== "") return { message: this.#stopCause, command: "", loses: "", isCritical: true };

    const { id, url, owner } = this.#witness;
    const isUnreadable = this.#ports.clock.nowMs() >= this.#failingSinceMs + (owner === undefined ? outageMsMax : 0);
    if (this.#needsLeader || (this.#hasClaim && !isUnreadable)) return undefined;

    const message =
      `${this.#risk}${this.#error && ` (${this.#error})`}. Make ${url} reachable. If it is lost for good, make sure that no ` +
      `member with another history can start, and run etcdctl witness forget ${folderOf(id)}`;
    return { message, command: "", loses: "", isCritical: false };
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

  /** The consequence of a failed check, for the operator. */
  get #risk(): string {
    if (this.#hasClaim) return "cannot read the old witness, so it would not notice that another history was chosen";
    if (this.#witness.owner !== undefined) return "cannot fence the old witness, so old members may be serving too";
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
    const { clusterId, memberId } = this.#member;
    const { id: witnessId, url } = this.#witness;

    const startedMs = clock.nowMs();
    this.#needsLeader = false;
    const address = { witnessId, url, clusterId, memberId };
    const outcome = await withPlace(this.#ports, address, (place) => this.#enforce(place));

    if (outcome instanceof Error) return this.#noteFailure(outcome, startedMs);

    this.#error = "";
    this.#failingSinceMs = Number.POSITIVE_INFINITY;
    this.#dueMs = clock.nowMs() + outcome;
  }

  /** Logs the first failure of a series, and schedules the next check. */
  #noteFailure({ message }: Error, startedMs: number): void {
    const { clock, log } = this.#ports;
    const { id, url } = this.#witness;
    if (this.#error === "" && !this.#isOver)
      log.warn(`${this.#risk}; will retry`, { url, folder: folderOf(id), error: message });

    this.#error = message;
    this.#failingSinceMs = Math.min(this.#failingSinceMs, startedMs);
    // The original cannot renew its token during an outage of the store.
    this.#original = undefined;
    this.#dueMs = clock.nowMs() + checkIntervalMs;
  }

  /** Reads the witness and acts on it. Resolves with the delay before the next check. */
  async #enforce(place: WitnessPlace): Promise<number> {
    const member = this.#member;
    const witness = this.#witness;

    const missing = await checkClaim(place, witness);
    this.#hasClaim = missing === undefined;
    if (missing === undefined) {
      if (witness.pending !== undefined) await this.#record("claimed");

      // While it is still the current witness, the token belongs to that one's checks.
      const isReplaced = witness.owner === undefined && member.membership.witness?.id !== witness.id;
      if (isReplaced && !this.#isOver) await showSignOfLife(place);
      return checkIntervalMs;
    }

    const evidence = supersessionsBy(witness, missing);
    const superseded = await firstInForce(evidence, { disk: this.#ports.disk, directories: member.options });
    if (this.#isOver) return checkIntervalMs;
    if (superseded === undefined) return await this.#claim(place, missing.payload);

    this.#stopCause = superseded.cause;
    member.events.superseded.emit(superseded.stop);
    return checkIntervalMs;
  }

  /** Writes the cluster's claim, unless its recovery may be a drill. Resolves with the delay before the next check. */
  async #claim(place: WitnessPlace, payload: Uint8Array): Promise<number> {
    const member = this.#member;
    const witness = this.#witness;

    // A member without a quorum must not stop another cluster. Its own may be given up, or have changed this witness.
    this.#needsLeader = member.leaderId === 0n;
    if (this.#needsLeader) return checkIntervalMs;
    if (witness.pending?.mayBeDrill === true && !(await this.#isOriginalStopped(place))) return followUpMs;
    if ((await catchUp(member)) !== undefined || this.#isOver) return followUpMs;

    this.#hasClaim = await writeClaim(place, witness, payload);
    const action = witness.owner === undefined ? "overrule-fence" : "fence-witness";
    if (this.#hasClaim && !member.lifetime.isOver)
      recordAction(member, {
        action,
        reason: `${folderOf(witness.id)} would let a cluster with another history serve`,
      });
    return followUpMs;
  }

  /** Returns whether the survivor's original has left its token alone for `signOfLifeMs`. If it has not, ends the drill's watch. */
  async #isOriginalStopped(place: WitnessPlace): Promise<boolean> {
    const { clock, log } = this.#ports;
    const { owner, url } = this.#witness;
    assert(owner !== undefined, "only a recovery can be a drill");

    const startedMs = clock.nowMs();
    const token = await readToken({ ...place, memberId: owner.survivorId });
    this.#original ??= { token, stoppedAtMs: clock.nowMs() + signOfLifeMs };
    if (token === this.#original.token) return startedMs >= this.#original.stoppedAtMs;

    if (await this.#record("forget"))
      log.warn("did not fence the witness: the original member is running, so this recovery is a drill", { url });
    return false;
  }

  /** On the leader, changes the cluster's record of this witness. Resolves with whether it has. */
  async #record(type: "claimed" | "forget"): Promise<boolean> {
    const member = this.#member;
    const link = member.cluster.witness;
    assert(link !== undefined, "only a cluster with Raft has old witnesses");
    if (!member.isLeader || (await catchUp(member)) !== undefined) return false;

    // The entry needs a majority, so it would block every write of a cluster that depends on its current witness.
    const hasMajority = link.epoch === 0 || link.role === "released";
    if (!hasMajority || this.#isOver) return false;
    return (await link.changeOld({ type, id: this.#witness.id })) === undefined;
  }
}
